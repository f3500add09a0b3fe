// Stores the scans since the last snapshot, one record for each, so that they survive if the process is killed. A
// record holds only the differences from the previous one. A scan of some thousand series takes a few kilobytes and far
// less than a millisecond.
//
//   record   u32 length of the payload · u32 CRC-32C of the payload · payload
//   payload  u8 1 if a stretch begins, else 0 · i64 time stamp · i64 ms since the boot
//            if a stretch begins: magic "STWJRNL1" · 36 bytes boot id; the numbers of the series start again at 0
//            n count of new series · for each: u8 kind · n length of the prefix shared with the previous key · n length of
//            the rest · the rest of the key
//            changes until the end: z number of the series minus the expected one (the one after the last) · value
//   value    n 0: missing from this scan on; n 1 · 8 bytes: the word itself; else n 2 + zigzag of the difference from the
//            series' last word, which is 0 at first
//
// n is a LEB128 number of at most 64 bits, and z is a zigzag number in that format. All other numbers are
// little-endian. A series without a change keeps its value. A file may hold several stretches. If a record is damaged,
// it and the rest of the file are ignored.
#pragma once

#include "history/kind.hpp"

#include <cstdint>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

class JournalWriter {
public:
  // If nobody takes the records, they are dropped beyond this size, and a new stretch begins.
  static constexpr std::size_t kMostBytes = 16 << 20;

  // Called by the scanning thread: begin() once for each scan, see() for each series in the scan, then end(). add()
  // must come before the first see() of a series.
  void begin(std::int64_t timestamp, std::int64_t bootMs, std::string_view bootId, bool stretch);
  bool knows(std::uint32_t id) const noexcept { return id < slotOf_.size() && slotOf_[id] != kNoSlot; }
  void add(std::uint32_t id, std::string_view key, Kind kind);
  void see(std::uint32_t id, std::uint64_t word);
  // Must be called before another series gets this id.
  void forget(std::uint32_t id) noexcept;
  void end();

  struct Taken {
    std::vector<std::uint8_t> bytes;
    std::size_t stretchAt = kNone; // offset of the last stretch in `bytes`
    static constexpr std::size_t kNone = static_cast<std::size_t>(-1);
  };
  // Returns the records since the last call. Any thread may call it.
  Taken take();

private:
  struct Slot {
    std::uint64_t word = 0;
    std::uint32_t seen = 0; // last record that has the series; 0: missing
    Kind kind{};
  };
  static constexpr std::uint32_t kNoSlot = 0xffffffff;

  void change(std::uint32_t slot);

  std::vector<std::uint32_t> slotOf_; // indexed by series id
  std::vector<Slot> slots_;
  std::uint32_t record_ = 0;
  std::uint32_t present_ = 0; // series in the previous record
  std::uint32_t kept_ = 0;    // series of the previous record that are also in this one
  std::uint32_t expected_ = 0;
  std::uint32_t added_ = 0;
  bool stretch_ = true;
  std::string formerKey_;
  std::vector<std::uint8_t> head_;
  std::vector<std::uint8_t> keys_;
  std::vector<std::uint8_t> changes_;

  std::mutex mutex_;
  Taken waiting_;
  bool lost_ = false;
};

// Reads a journal that may be damaged or written by another program.
class JournalReader {
public:
  explicit JournalReader(std::span<const std::uint8_t> bytes) noexcept : bytes_(bytes) {}

  struct Series {
    std::string key;
    Kind kind{};
    std::uint64_t word = 0;
    bool present = false;
  };

  // Returns false at the end and at the first damaged record.
  bool next();
  // The current record: series(), in which firstNew() is the first one that this record has added. A stretch begins
  // without series.
  std::int64_t timestamp() const noexcept { return timestamp_; }
  std::int64_t bootMs() const noexcept { return bootMs_; }
  const std::string& bootId() const noexcept { return bootId_; }
  bool stretch() const noexcept { return stretch_; }
  const std::vector<Series>& series() const noexcept { return series_; }
  // The size of the records read so far, in bytes.
  std::size_t read() const noexcept { return read_; }

private:
  bool parse(std::span<const std::uint8_t> payload);
  bool addSeries(std::span<const std::uint8_t>& rest);
  bool change(std::span<const std::uint8_t>& rest, std::uint64_t& expected);

  std::span<const std::uint8_t> bytes_;
  std::size_t read_ = 0;
  std::int64_t timestamp_ = 0;
  std::int64_t bootMs_ = 0;
  std::string bootId_;
  bool stretch_ = false;
  std::vector<Series> series_;
};

} // namespace stellwerk
