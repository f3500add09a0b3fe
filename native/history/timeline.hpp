// The time stamps of the scans. All series share them, so that a sample needs memory only for its value.
//
// The clock may be set at any time. All stamps are then moved by the same amount, so they stay in order and keep their
// distances.
//
// Scans of an earlier boot have no relation to the current clock. They keep their stamps, and are moved back only if
// they would be newer than later scans.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <vector>

namespace stellwerk {

class Timeline {
public:
  static constexpr std::int64_t kAnyStamp = std::numeric_limits<std::int64_t>::min();

  explicit Timeline(std::int64_t keepMs) : keepMs_(keepMs), stamps_(64) {}

  // `timestamp` must be at least leastNext(). Returns the index of the new scan; indices never repeat. `bootMs`: the
  // same moment on the boot clock, which nobody sets.
  std::uint32_t push(std::int64_t timestamp, std::int64_t bootMs = 0) {
    const std::int64_t stamp = timestamp - moved_;
    if (end_ == formerEnd_ && first_ != end_ && kept(end_ - 1) >= stamp) {
      moveFormer(kept(end_ - 1) - stamp + 1);
    }
    while (first_ != end_ && kept(first_) < stamp - keepMs_) {
      ++first_;
    }
    if (end_ - first_ == stamps_.size()) {
      grow();
    }
    stamps_[end_ & (stamps_.size() - 1)] = stamp;
    bootMs_ = bootMs;
    return end_++;
  }

  // Must be called when the clock was set by `ms` since the last scan.
  void move(std::int64_t ms) noexcept { moved_ += ms; }
  // Marks all scans so far as scans of an earlier boot.
  void endFormer() noexcept { formerEnd_ = end_; }

  std::int64_t at(std::uint32_t scan) const noexcept {
    return kept(scan) + (scan < formerEnd_ ? std::min(displaced_, moved_) : moved_);
  }
  std::uint32_t first() const noexcept { return first_; }
  std::uint32_t end() const noexcept { return end_; }
  std::uint32_t formerEnd() const noexcept { return formerEnd_; }
  // How much earlier than their original time the scans of an earlier boot are reported.
  std::int64_t formerDisplaced() const noexcept { return displaced_ - std::min(displaced_, moved_); }
  std::int64_t moved() const noexcept { return moved_; }
  std::int64_t bootMs() const noexcept { return bootMs_; }
  // The smallest time stamp that push() accepts.
  std::int64_t leastNext() const noexcept {
    return first_ == end_ || end_ == formerEnd_ ? kAnyStamp : kept(end_ - 1) + moved_ + 1;
  }
  std::size_t bytes() const noexcept { return stamps_.size() * sizeof(std::int64_t); }

private:
  std::int64_t kept(std::uint32_t scan) const noexcept { return stamps_[scan & (stamps_.size() - 1)]; }
  void moveFormer(std::int64_t back) noexcept {
    displaced_ += back;
    for (std::uint32_t scan = first_; scan != formerEnd_; ++scan) {
      stamps_[scan & (stamps_.size() - 1)] -= back;
    }
  }
  void grow() {
    std::vector<std::int64_t> larger(stamps_.size() * 2);
    for (std::uint32_t scan = first_; scan != end_; ++scan) {
      larger[scan & (larger.size() - 1)] = kept(scan);
    }
    stamps_.swap(larger);
  }

  std::int64_t keepMs_;
  std::vector<std::int64_t> stamps_; // the size is a power of two
  std::uint32_t first_ = 0;
  std::uint32_t end_ = 0;
  std::uint32_t formerEnd_ = 0; // scans before it are of an earlier boot
  std::int64_t moved_ = 0;      // how far the clock was set since the first scan of this boot
  std::int64_t displaced_ = 0;  // how far the scans of an earlier boot were moved back
  std::int64_t bootMs_ = 0;     // time of the newest scan
};

} // namespace stellwerk
