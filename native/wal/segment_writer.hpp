// Appends to a segment file of a PostgreSQL log. Each flush is one direct, synchronous write, which takes less processor
// time than a write to the page cache and a sync.
#pragma once

#include "base/fd.hpp"

#include <cstddef>
#include <cstdint>
#include <span>

namespace stellwerk {

class SegmentWriter {
public:
  // The most that may be appended between two flushes.
  static constexpr std::size_t kBatchBytes = 256 * 1024;

  SegmentWriter(std::uint64_t segmentBytes, std::uint64_t position) noexcept
      : segmentBytes_(segmentBytes), position_(position), durable_(position) {}

  // The position of the next byte.
  std::uint64_t position() const noexcept { return position_; }
  std::uint64_t durable() const noexcept { return durable_; }
  // False at first, and after a segment is complete.
  bool hasFile() const noexcept { return static_cast<bool>(file_); }

  // These return 0 or an errno. After an error, the writer is of no use.

  // The file of the segment with `position`. It has its full size.
  [[nodiscard]] int use(Fd file) noexcept;
  // Takes bytes from the front, up to the end of the segment. There it flushes and closes the file.
  [[nodiscard]] int append(std::span<const std::uint8_t>& bytes) noexcept;
  [[nodiscard]] int flush() noexcept;

private:
  // The alignment of direct I/O.
  static constexpr std::size_t kBlockBytes = 4096;
  // XLOG_BLCKSZ
  static constexpr std::size_t kPageBytes = 8192;

  std::uint64_t bufferStart() const noexcept { return durable_ - durable_ % kBlockBytes; }

  const std::uint64_t segmentBytes_;
  std::uint64_t position_;
  std::uint64_t durable_;
  Fd file_;
  // Not initialised, so that a quiet database occupies only its first pages.
  alignas(kBlockBytes) std::uint8_t buffer_[kBlockBytes + kBatchBytes + kPageBytes];
};

} // namespace stellwerk
