#include "knot/instance_log.hpp"

#include "base/clock.hpp"
#include "knot/log.hpp"
#include "knot/rotation.hpp"

#include <algorithm>
#include <cstring>
#include <ctime>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace stellwerk::knot {

Result<Done> InstanceLog::open() noexcept {
  if (path_.empty()) {
    return Done{};
  }
  // Read access is needed to check the last byte.
  constexpr int kFlags = O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW;
  Fd file(::open(path_.c_str(), kFlags, 0640));
  if (!file) {
    return Failure::of("open instance log", "open", path_.c_str());
  }
  file_ = std::move(file);
  struct stat status;
  size_ = fstat(file_.get(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
  // A knot that was killed may have left an unfinished line.
  char last = '\n';
  if (size_ > 0 && pread(file_.get(), &last, 1, static_cast<off_t>(size_ - 1)) == 1 && last != '\n') {
    write("\n");
  }
  return Done{};
}

void InstanceLog::append(std::string_view text) noexcept {
  if (path_.empty() || (lineBytes_ == 0 && !ready())) {
    return;
  }
  const TimeText time = timeText(static_cast<long long>(clockMs(CLOCK_REALTIME)));
  const std::string_view stamp(time.text);
  char block[16 * 1024];
  std::size_t used = 0;
  const auto flush = [&] {
    write({block, used});
    used = 0;
  };
  while (!text.empty()) {
    if (used + stamp.size() + 2 >= sizeof block) {
      flush();
    }
    if (lineBytes_ == 0) {
      if (mostBytes_ > 0 && size_ + used >= mostBytes_) {
        flush();
        if (!ready()) {
          return;
        }
      }
      memcpy(block + used, stamp.data(), stamp.size());
      used += stamp.size();
      block[used++] = ' ';
    }
    const std::size_t room = std::min(sizeof block - used - 1, kMostLineBytes - lineBytes_);
    const std::size_t end = text.find('\n');
    const std::size_t length = std::min(room, end == std::string_view::npos ? text.size() : end);
    memcpy(block + used, text.data(), length);
    used += length;
    lineBytes_ += length;
    text.remove_prefix(length);
    if (text.starts_with('\n')) {
      text.remove_prefix(1);
      block[used++] = '\n';
      lineBytes_ = 0;
    } else if (lineBytes_ >= kMostLineBytes) {
      block[used++] = '\n';
      lineBytes_ = 0;
    }
  }
  flush();
}

void InstanceLog::endLine() noexcept {
  if (lineBytes_ > 0) {
    write("\n");
    lineBytes_ = 0;
  }
}

// At the start of a line: opens the file again if it was moved, and begins a new one if it is full.
bool InstanceLog::ready() noexcept {
  if (file_ && !wasReplaced(file_.get(), path_)) {
    if (mostBytes_ == 0 || size_ < mostBytes_) {
      return true;
    }
    moveAside(path_, files_);
  }
  // Keeps the old file if the new one cannot be opened, but does not let it grow beyond the limit.
  return static_cast<bool>(open()) || (file_ && (mostBytes_ == 0 || size_ < mostBytes_));
}

void InstanceLog::write(std::string_view text) noexcept {
  while (!text.empty()) {
    const ssize_t written = ::write(file_.get(), text.data(), text.size());
    if (written <= 0) {
      return; // a full disk loses output, but must not stop the program
    }
    size_ += static_cast<std::uint64_t>(written);
    text.remove_prefix(static_cast<std::size_t>(written));
  }
}

} // namespace stellwerk::knot
