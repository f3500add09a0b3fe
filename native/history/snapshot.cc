#include "history/snapshot.hpp"

#include "history/bytes.hpp"
#include "history/check.hpp"

#include <array>
#include <cstring>

namespace stellwerk {

namespace {

constexpr std::string_view kSnapshotMagic = "STWHIST2";
constexpr std::string_view kClockMagic = "STWCLOCK";
constexpr std::size_t kSeriesAt = kSnapshotMagic.size() + sizeof(std::uint32_t);
// Far more than a scanner keeps. Limits memory use when reading damaged data.
constexpr std::uint32_t kMostStamps = 100'000'000;
constexpr std::uint32_t kMostKey = 1 << 20;

constexpr std::size_t kCrcSlices = 8;
using CrcTables = std::array<std::array<std::uint32_t, 256>, kCrcSlices>;

// Table n holds the checksum of a byte that is followed by n zeros.
constexpr CrcTables crcTables() {
  CrcTables tables{};
  for (std::uint32_t byte = 0; byte < tables[0].size(); ++byte) {
    std::uint32_t value = byte;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) {
        value = (value >> 1) ^ ((value & 1) != 0 ? 0x82f63b78u : 0);
      }
      table[byte] = value;
    }
  }
  return tables;
}

// The checksum of two parts from the checksums of each. A CRC is linear, so the first part contributes what it would
// contribute before zeros.
std::uint32_t joinedSum(std::uint32_t first, std::uint32_t second, std::size_t secondSize) noexcept {
  static constexpr std::array<std::uint8_t, 4096> kZeros{};
  std::uint32_t sum = ~first;
  for (std::size_t done = 0; done < secondSize; done += kZeros.size()) {
    sum = crc32c(std::span(kZeros).first(std::min(kZeros.size(), secondSize - done)), sum);
  }
  return ~sum ^ second;
}

} // namespace

// Slicing-by-8: the lookups for eight bytes do not depend on each other.
std::uint32_t crc32c(std::span<const std::uint8_t> bytes, std::uint32_t before) noexcept {
  static constexpr CrcTables kTables = crcTables();
  std::uint32_t crc = ~before;
  for (; bytes.size() >= kCrcSlices; bytes = bytes.subspan(kCrcSlices)) {
    crc = kTables[7][(crc ^ bytes[0]) & 0xff] ^ kTables[6][((crc >> 8) ^ bytes[1]) & 0xff] ^
          kTables[5][((crc >> 16) ^ bytes[2]) & 0xff] ^ kTables[4][(crc >> 24) ^ bytes[3]] ^ kTables[3][bytes[4]] ^
          kTables[2][bytes[5]] ^ kTables[1][bytes[6]] ^ kTables[0][bytes[7]];
  }
  for (const std::uint8_t byte : bytes) {
    crc = (crc >> 8) ^ kTables[0][(crc ^ byte) & 0xff];
  }
  return ~crc;
}

SnapshotWriter::SnapshotWriter(const Timeline& timeline, std::string_view bootId)
    : clock_{std::string(bootId), timeline.bootMs(), 0, timeline.formerDisplaced()} {
  clock_.formerScans = timeline.formerEnd() > timeline.first() ? timeline.formerEnd() - timeline.first() : 0;
  putBytes(head_, kSnapshotMagic.data(), kSnapshotMagic.size());
  put(head_, timeline.end() - timeline.first());
  put(head_, series_);
  put(head_, timeline.first());
  for (std::uint32_t scan = timeline.first(); scan != timeline.end(); ++scan) {
    put(head_, timeline.at(scan));
  }
}

void SnapshotWriter::add(std::string_view key, Kind kind, const SeriesCode& series, const BlockPool& pool) {
  if (series.empty()) {
    return;
  }
  ++series_;
  put(bytes_, static_cast<std::uint32_t>(key.size()));
  putBytes(bytes_, key.data(), key.size());
  put(bytes_, static_cast<std::uint8_t>(kind));
  put(bytes_, series.openRun());
  const std::size_t countAt = bytes_.size();
  std::uint32_t count = 0;
  put(bytes_, count);
  series.eachBlock(pool, [&](const Block& block) {
    ++count;
    put(bytes_, block.firstScan);
    put(bytes_, block.mode);
    put(bytes_, block.shift);
    put(bytes_, block.order);
    put(bytes_, block.used);
    put(bytes_, block.base());
    putBytes(bytes_, block.bytes(), (block.used + 7u) / 8);
  });
  std::memcpy(bytes_.data() + countAt, &count, sizeof count);
}

void SnapshotWriter::flush(const SnapshotSink& sink) {
  sink(head_.size() + flushed_, bytes_);
  flushed_ += bytes_.size();
  flushedSum_ = crc32c(bytes_, flushedSum_);
  bytes_.clear();
}

void SnapshotWriter::finish(const SnapshotSink& sink) {
  std::memcpy(head_.data() + kSeriesAt, &series_, sizeof series_);
  if (clock_.id.size() == BootClock::kIdSize) {
    putBytes(bytes_, kClockMagic.data(), kClockMagic.size());
    putBytes(bytes_, clock_.id.data(), clock_.id.size());
    put(bytes_, clock_.ms);
    put(bytes_, clock_.formerScans);
    put(bytes_, clock_.formerDisplacedMs);
  }
  put(bytes_, joinedSum(crc32c(head_), crc32c(bytes_, flushedSum_), flushed_ + bytes_.size()));
  flush(sink);
  sink(0, head_);
}

void History::save(std::uint32_t id, std::string_view key, Kind kind, SnapshotWriter& writer) const {
  if (id < size()) {
    writer.add(key, kind, at(id), pool_);
  }
}

const char* SnapshotReader::open(std::span<const std::uint8_t> bytes) {
  std::uint32_t count = 0;
  std::uint32_t sum = 0;
  if (bytes.size() < kSnapshotMagic.size() || std::memcmp(bytes.data(), kSnapshotMagic.data(), kSnapshotMagic.size()) != 0) {
    return "it is no snapshot of this version";
  }
  if (bytes.size() < kSnapshotMagic.size() + sizeof sum) {
    return "it is cut short";
  }
  auto tail = bytes.last(sizeof sum);
  rest_ = bytes.first(bytes.size() - sizeof sum);
  get(tail, sum);
  if (crc32c(rest_) != sum) {
    return "its checksum is wrong: it is cut short or damaged";
  }
  rest_ = rest_.subspan(kSnapshotMagic.size());
  if (!get(rest_, count) || !get(rest_, series_) || !get(rest_, firstScan_) || count > kMostStamps ||
      rest_.size() / sizeof(std::int64_t) < count || firstScan_ > 0xffffffff - kMostStamps) {
    return "its header makes no sense";
  }
  stamps_.resize(count);
  for (std::int64_t& stamp : stamps_) {
    get(rest_, stamp);
    if (&stamp != stamps_.data() && stamp <= *(&stamp - 1)) {
      return "its time stamps do not rise";
    }
  }
  return nullptr;
}

std::optional<BootClock> SnapshotReader::clock() const {
  auto rest = rest_;
  if (rest.size() < kClockMagic.size() + BootClock::kIdSize ||
      std::memcmp(rest.data(), kClockMagic.data(), kClockMagic.size()) != 0) {
    return std::nullopt;
  }
  rest = rest.subspan(kClockMagic.size());
  BootClock clock;
  clock.id.assign(reinterpret_cast<const char*>(rest.data()), BootClock::kIdSize);
  rest = rest.subspan(BootClock::kIdSize);
  if (!get(rest, clock.ms) || !get(rest, clock.formerScans) || !get(rest, clock.formerDisplacedMs) ||
      clock.formerScans > stamps_.size() || clock.formerDisplacedMs < 0) {
    return std::nullopt;
  }
  return clock;
}

bool SnapshotReader::take(Series& series, SeriesCode& code) {
  std::uint32_t length = 0;
  std::uint8_t kind = 0;
  std::uint32_t run = 0;
  std::uint32_t count = 0;
  if (!get(rest_, length) || length > kMostKey || rest_.size() < length) {
    return false;
  }
  series.key = {reinterpret_cast<const char*>(rest_.data()), length};
  rest_ = rest_.subspan(length);
  if (!get(rest_, kind) || kind > static_cast<std::uint8_t>(Kind::Float) || !get(rest_, run) || !get(rest_, count) ||
      run > kMostStamps) {
    return false;
  }
  series.kind = static_cast<Kind>(kind);
  std::uint64_t free = 0; // the first scan that the next block may begin with
  for (std::uint32_t i = 0; i < count; ++i) {
    Block& block = code.adopt(pool_, i + 1 == count ? run : 0);
    std::uint64_t base = 0;
    if (!get(rest_, block.firstScan) || !get(rest_, block.mode) || !get(rest_, block.shift) ||
        !get(rest_, block.order) || !get(rest_, block.used) || !get(rest_, base)) {
      return false;
    }
    const std::size_t size = (block.used + 7u) / 8;
    if (size > Block::kLarge - Block::kHeader || rest_.size() < size) {
      return false;
    }
    block.setBase(base);
    std::copy_n(rest_.begin(), size, block.bytes());
    rest_ = rest_.subspan(size);
    const auto scans = checkBlock(block);
    if (!scans || block.firstScan < free) {
      return false;
    }
    free = std::uint64_t{block.firstScan} + *scans + (i + 1 == count ? run : 0);
    if (free > 0xffffffff) {
      return false;
    }
  }
  return true;
}

} // namespace stellwerk
