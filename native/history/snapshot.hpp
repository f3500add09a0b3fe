// Writes the history to bytes and reads it back, so that it survives a restart. Blocks are written as they are in
// memory, so a snapshot needs a copy but no encoding. The input may be damaged or written by another program, so every
// byte is checked before it is decoded.
//
//   magic "STWHIST2" · u32 count of time stamps · u32 count of series · u32 first scan · i64 time stamp …
//   for each series: u32 key length · key · u8 kind · u32 open run · u32 count of blocks
//     for each block: u32 first scan · u8 mode · u8 shift · u8 order · u16 used (bits) · u64 base · bytes
//   clock, missing in older snapshots: magic "STWCLOCK" · 36 bytes boot id · i64 ms since the boot at the newest time stamp
//     · u32 count of time stamps of an earlier boot · i64 ms by which these are reported too early
//   u32 CRC-32C of everything before it
//
// Numbers are little-endian.
#pragma once

#include "history/history.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

// Relates the time stamps to the boot clock, which nobody sets.
struct BootClock {
  static constexpr std::size_t kIdSize = 36;
  std::string id; // /proc/sys/kernel/random/boot_id
  std::int64_t ms = 0; // of the newest time stamp
  std::uint32_t formerScans = 0;
  std::int64_t formerDisplacedMs = 0;
};

// Receives the pieces of a snapshot with their offsets, in any order.
using SnapshotSink = std::function<void(std::size_t offset, std::span<const std::uint8_t> piece)>;

// Writes a snapshot in pieces, because a whole one would double the memory of the history.
class SnapshotWriter {
public:
  // `bootId` identifies this boot; empty: not known.
  explicit SnapshotWriter(const Timeline& timeline, std::string_view bootId = {});
  // The history must be locked for each call only. Samples that a series gets after the writer was made are ignored by
  // the reader.
  void add(std::string_view key, Kind kind, const SeriesCode& series, const BlockPool& pool);
  // Passes on the series that were added since the last call. The history need not be locked.
  void flush(const SnapshotSink& sink);
  // Passes on the rest. The writer must not be used afterwards.
  void finish(const SnapshotSink& sink);

private:
  std::vector<std::uint8_t> head_; // comes last, because it has the count of series
  std::vector<std::uint8_t> bytes_;
  std::size_t flushed_ = 0;      // bytes after the head
  std::uint32_t flushedSum_ = 0; // their CRC-32C
  std::uint32_t series_ = 0;
  BootClock clock_;
};

// Collects a snapshot in memory.
inline SnapshotSink sinkInto(std::vector<std::uint8_t>& bytes) {
  return [&bytes](std::size_t offset, std::span<const std::uint8_t> piece) {
    bytes.resize(std::max(bytes.size(), offset + piece.size()));
    std::copy(piece.begin(), piece.end(), bytes.data() + offset);
  };
}

class SnapshotReader {
public:
  // Returns what is wrong with the snapshot, or null. `bytes` must outlive the reader.
  const char* open(std::span<const std::uint8_t> bytes);

  const std::vector<std::int64_t>& stamps() const noexcept { return stamps_; }
  std::uint32_t series() const noexcept { return series_; }

  struct Series {
    std::string_view key;
    Kind kind{};
  };
  // Calls sink(index into stamps(), word) for the samples of the next series, oldest first. Returns false if the series
  // is damaged; the rest of the snapshot is then unreadable too.
  template <class Start, class Sink> bool next(Start start, Sink sink) {
    Series series;
    SeriesCode code;
    const bool sound = take(series, code);
    if (!sound) {
      code.clear(pool_);
      return false;
    }
    start(series);
    const std::uint32_t from = firstScan_;
    code.decode(pool_, from, from + static_cast<std::uint32_t>(stamps_.size()),
                [&](std::uint32_t scan, std::uint64_t word) { sink(scan - from, word); });
    code.clear(pool_);
    return true;
  }
  // Must be called after the last series; std::nullopt if the snapshot has no clock.
  std::optional<BootClock> clock() const;

private:
  bool take(Series& series, SeriesCode& code);

  std::span<const std::uint8_t> rest_;
  std::vector<std::int64_t> stamps_;
  std::uint32_t series_ = 0;
  std::uint32_t firstScan_ = 0;
  BlockPool pool_; // holds one series at a time
};

// CRC-32C (Castagnoli, RFC 3720, B.4). `before` is the checksum of the preceding bytes.
std::uint32_t crc32c(std::span<const std::uint8_t> bytes, std::uint32_t before = 0) noexcept;

} // namespace stellwerk
