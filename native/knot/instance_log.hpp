// The log of one instance: lines of the form `2026-01-31T23:59:59.123Z text`. Unlike the file that all instances of a
// sandbox share, it shows which instance wrote a line and when.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace stellwerk::knot {

// A longer line is continued in the next one, so that readers need little memory.
inline constexpr std::size_t kMostLineBytes = 64 * 1024;

class InstanceLog {
public:
  // An empty path: there is no such log. `mostBytes` and `files` limit it as in OutputPlan.
  InstanceLog(std::string file, std::uint64_t mostBytes, unsigned files)
      : path_(std::move(file)), mostBytes_(mostBytes), files_(files) {}

  Result<Done> open() noexcept;
  // The time of a line is that of its first byte.
  void append(std::string_view text) noexcept;
  // Ends an unfinished line.
  void endLine() noexcept;

private:
  bool ready() noexcept;
  void write(std::string_view text) noexcept;

  const std::string path_;
  const std::uint64_t mostBytes_;
  const unsigned files_;
  Fd file_;
  std::uint64_t size_ = 0;
  std::size_t lineBytes_ = 0;
};

} // namespace stellwerk::knot
