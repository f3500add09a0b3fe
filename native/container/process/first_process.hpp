// Linux discards a signal for process 1 that has no handler (pid_namespaces(7)), so many programs could be stopped only
// by a timeout. The init detects this case, and applies the default action itself. Async-signal-safe.
#pragma once

#include <sys/types.h>

namespace stellwerk {

// Whether the signal would end the program if it were not process 1. The caller must be its parent and share its /proc.
bool wouldEndBy(pid_t program, int signal) noexcept;

} // namespace stellwerk
