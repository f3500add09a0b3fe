// Arranges file descriptors in the child. Async-signal-safe.
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"

#include <array>
#include <span>

namespace stellwerk {

// Moves the three descriptors to 0, 1 and 2, whatever their current numbers are. Marks all others close-on-exec.
Result<Done> takeStdio(const std::array<int, 3>& stdio, int null) noexcept;

// Moves each `from` to its `to`, which stays open across execve. Moves `channel` if it is in the way. Must be called
// after takeStdio. Modifies the `from` of the entries.
Result<Done> takePassed(std::span<PassedFd> passed, int& channel) noexcept;

// Closes all descriptors except those in `keep`, which must be in ascending order.
void closeAllBut(std::span<const int> keep) noexcept;

} // namespace stellwerk
