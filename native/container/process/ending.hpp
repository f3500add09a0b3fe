// Reports how a container ended. Kernel documentation: waitid(2), pidfd_open(2).
#pragma once

#include <optional>

namespace stellwerk {

struct Ending {
  std::optional<int> exitCode;
  std::optional<int> signal;
};

// Reaps the process behind the pidfd if it is a child of this process that has ended. Returns std::nullopt while it
// runs. `known` is false if the process has ended but its status is not available here. `programStatus`: the init's
// status pipe, or -1.
struct Reaped {
  bool known = false;
  Ending ending;
};
std::optional<Reaped> tryReap(int pidfd, int programStatus) noexcept;

Ending endingOf(int waitStatus) noexcept;

} // namespace stellwerk
