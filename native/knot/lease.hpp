// A container with a lease runs only until the time in the lease's files, which the tree extends. Another host may
// start the same program soon after that. Times are milliseconds of CLOCK_BOOTTIME, which continues during a suspend.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace stellwerk::knot {

// From the end of a lease to SIGKILL, whatever the kill timeout is. src/apps/storage/replication/lease.ts relies on it.
inline constexpr std::uint64_t kLeaseStopMs = 10'000;

class Lease {
public:
  enum class Due { nothing, stop, kill };

  // Fails if the lease has ended. Without files, nothing is ever due.
  Result<Done> open(const std::vector<std::string>& files);

  // Becomes readable when check() is due. -1 without a lease.
  int timer() const noexcept { return timer_.get(); }

  // A lease that has ended stays so for this container.
  Due check() noexcept;

private:
  std::uint64_t readEnd() const noexcept;
  void wakeAt(std::uint64_t ms) noexcept;

  std::vector<std::string> files_;
  Fd timer_;
  std::uint64_t endMs_ = 0;
  bool ended_ = false;
};

} // namespace stellwerk::knot
