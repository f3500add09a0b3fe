// Log messages of the knot: lines of the form `[RFC 3339][LEVEL] text`, appended to the sandbox's log.
#pragma once

#include "base/fd.hpp"

#include <string>

namespace stellwerk::knot {

// In ascending order of detail, as in the setting `log-level`.
enum class Level { error, warn, info, debug, trace };

// `2026-01-31T23:59:59.123Z`, for log lines.
struct TimeText {
  char text[32];
};
TimeText timeText(long long msSince1970) noexcept;

class Log {
public:
  // Writes to standard error if the path is empty or the file cannot be opened.
  void open(const std::string& path, Level most);
  // Opens the file again, for example after logrotate has moved it.
  void reopen();
  // Truncates long texts. If the disk is full, only the message is lost.
  [[gnu::format(printf, 3, 4)]] void say(Level level, const char* format, ...) noexcept;

private:
  std::string path_;
  Fd file_;
  Level most_ = Level::warn;
};

} // namespace stellwerk::knot
