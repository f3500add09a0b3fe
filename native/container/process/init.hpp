// Process 1 of a container. It reaps orphans, forwards signals, and ends or restarts the program.
#pragma once

#include "container/process/child.hpp"

namespace stellwerk {

// Never returns. Writes the wait status (an int) of each end of the program to the status pipe, because process 1
// cannot end itself by the same signal. All signals are blocked. Async-signal-safe.
[[noreturn]] void runInit(const Prepared& prepared, int program) noexcept;

} // namespace stellwerk
