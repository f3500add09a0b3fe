#pragma once

#include <cstdint>
#include <ctime>

namespace stellwerk {

inline constexpr int kMsPerSecond = 1000;
inline constexpr long kNsPerMs = 1'000'000;

// Allowed between fork and exec.
inline std::uint64_t clockMs(clockid_t clock) noexcept {
  timespec now;
  clock_gettime(clock, &now);
  return static_cast<std::uint64_t>(now.tv_sec) * kMsPerSecond + static_cast<std::uint64_t>(now.tv_nsec / kNsPerMs);
}

} // namespace stellwerk
