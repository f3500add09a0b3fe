#include "knot/lease.hpp"

#include "base/clock.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <fcntl.h>
#include <limits>
#include <sys/timerfd.h>
#include <unistd.h>

namespace stellwerk::knot {

Result<Done> Lease::open(const std::vector<std::string>& files) {
  if (files.empty()) {
    return Done{};
  }
  files_ = files;
  timer_.reset(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK));
  if (!timer_) {
    return Failure::of("watch lease", "timerfd_create", files[0].c_str());
  }
  if (check() != Due::nothing) {
    errno = ETIME;
    return Failure::of("watch lease", "read", files[0].c_str());
  }
  return Done{};
}

Lease::Due Lease::check() noexcept {
  if (!ended_) {
    endMs_ = std::max(endMs_, readEnd());
  }
  const std::uint64_t now = clockMs(CLOCK_BOOTTIME);
  ended_ = now >= endMs_;
  const bool overdue = ended_ && now - endMs_ >= kLeaseStopMs;
  wakeAt(overdue ? 0 : endMs_ + (ended_ ? kLeaseStopMs : 0));
  return overdue ? Due::kill : ended_ ? Due::stop : Due::nothing;
}

// The earliest end. A file that cannot be read extends nothing.
std::uint64_t Lease::readEnd() const noexcept {
  std::uint64_t earliest = std::numeric_limits<std::uint64_t>::max();
  for (const std::string& path : files_) {
    const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    char text[32];
    const ssize_t size = file ? read(file.get(), text, sizeof text) : 0;
    std::uint64_t end = 0;
    std::from_chars(text, text + std::max<ssize_t>(size, 0), end);
    earliest = std::min(earliest, end);
  }
  return earliest;
}

// 0 stops the timer. Setting it also makes it unreadable again.
void Lease::wakeAt(std::uint64_t ms) noexcept {
  const itimerspec when = {.it_interval = {},
                           .it_value = {.tv_sec = static_cast<time_t>(ms / kMsPerSecond),
                                        .tv_nsec = static_cast<long>(ms % kMsPerSecond) * kNsPerMs}};
  timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &when, nullptr);
}

} // namespace stellwerk::knot
