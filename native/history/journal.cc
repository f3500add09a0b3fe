#include "history/journal.hpp"

#include "history/bytes.hpp"
#include "history/codec.hpp"
#include "history/snapshot.hpp"

#include <algorithm>
#include <utility>

namespace stellwerk {

namespace {

constexpr std::string_view kJournalMagic = "STWJRNL1";
// Limits for values from damaged data.
constexpr std::uint32_t kMostSeries = 10'000'000;
constexpr std::uint32_t kMostJournalKey = 1 << 20;

// The first number of a value.
constexpr std::uint8_t kMissing = 0;
constexpr std::uint8_t kWhole = 1;
constexpr std::uint64_t kDifference = 2;
constexpr std::uint64_t kMostDifference = std::uint64_t{1} << 55; // a longer one takes as many bytes as the word

} // namespace

void JournalWriter::begin(std::int64_t timestamp, std::int64_t bootMs, std::string_view bootId, bool stretch) {
  {
    std::lock_guard lock(mutex_);
    stretch_ = stretch || lost_ || record_ == 0;
    lost_ = false;
  }
  head_.clear();
  keys_.clear();
  changes_.clear();
  put(head_, static_cast<std::uint8_t>(stretch_ ? 1 : 0));
  put(head_, timestamp);
  put(head_, bootMs);
  if (stretch_) {
    slotOf_.assign(slotOf_.size(), kNoSlot);
    slots_.clear();
    formerKey_.clear();
    present_ = 0;
    record_ = 0;
    std::string id(bootId);
    id.resize(BootClock::kIdSize, ' ');
    putBytes(head_, kJournalMagic.data(), kJournalMagic.size());
    putBytes(head_, id.data(), id.size());
  }
  ++record_;
  kept_ = 0;
  added_ = 0;
  expected_ = 0;
}

void JournalWriter::add(std::uint32_t id, std::string_view key, Kind kind) {
  if (id >= slotOf_.size()) {
    slotOf_.resize(id + id / 2 + 64, kNoSlot);
  }
  slotOf_[id] = static_cast<std::uint32_t>(slots_.size());
  slots_.push_back({0, 0, kind});
  ++added_;
  const auto shared = static_cast<std::size_t>(
      std::mismatch(key.begin(), key.end(), formerKey_.begin(), formerKey_.end()).first - key.begin());
  put(keys_, static_cast<std::uint8_t>(kind));
  putCompact(keys_, shared);
  putCompact(keys_, key.size() - shared);
  putBytes(keys_, key.data() + shared, key.size() - shared);
  formerKey_ = key;
}

void JournalWriter::see(std::uint32_t id, std::uint64_t word) {
  const std::uint32_t number = slotOf_[id];
  Slot& slot = slots_[number];
  const bool wasThere = slot.seen != 0 && slot.seen + 1 == record_;
  kept_ += wasThere ? 1 : 0;
  if (!wasThere || slot.word != word) {
    change(number);
    const std::uint64_t difference = codec::zigzag(word - slot.word);
    // Differences between floats are not small, because their words are compared as integers.
    if (slot.kind == Kind::Float || difference >= kMostDifference) {
      changes_.push_back(kWhole);
      put(changes_, word);
    } else {
      putCompact(changes_, kDifference + difference);
    }
  }
  slot.word = word;
  slot.seen = record_;
}

void JournalWriter::change(std::uint32_t slot) {
  putCompact(changes_, codec::zigzag(std::uint64_t{slot} - expected_));
  expected_ = slot + 1;
}

void JournalWriter::forget(std::uint32_t id) noexcept {
  if (id < slotOf_.size()) {
    slotOf_[id] = kNoSlot;
  }
}

void JournalWriter::end() {
  const auto before = record_ - 1;
  if (kept_ < present_) {
    for (std::uint32_t slot = 0; slot < slots_.size(); ++slot) {
      if (before != 0 && slots_[slot].seen == before) {
        change(slot);
        changes_.push_back(kMissing);
      }
    }
  }
  present_ = 0;
  for (const Slot& slot : slots_) {
    present_ += slot.seen == record_ ? 1 : 0;
  }
  putCompact(head_, added_);
  putBytes(head_, keys_.data(), keys_.size());
  putBytes(head_, changes_.data(), changes_.size());

  // The first record of a stretch has all keys. Its buffers would stay many times larger than other records need.
  const std::vector<std::uint8_t> payload = std::exchange(head_, {});
  if (stretch_) {
    keys_ = std::vector<std::uint8_t>();
    changes_ = std::vector<std::uint8_t>();
  }

  std::lock_guard lock(mutex_);
  if (waiting_.bytes.size() + payload.size() > kMostBytes) {
    waiting_ = {};
    lost_ = true;
    return;
  }
  if (stretch_) {
    waiting_.stretchAt = waiting_.bytes.size();
  }
  put(waiting_.bytes, static_cast<std::uint32_t>(payload.size()));
  put(waiting_.bytes, crc32c(payload));
  putBytes(waiting_.bytes, payload.data(), payload.size());
}

JournalWriter::Taken JournalWriter::take() {
  std::lock_guard lock(mutex_);
  return std::exchange(waiting_, {});
}

bool JournalReader::next() {
  auto rest = bytes_.subspan(read_);
  std::uint32_t size = 0;
  std::uint32_t sum = 0;
  if (!get(rest, size) || !get(rest, sum) || rest.size() < size) {
    return false;
  }
  const auto payload = rest.first(size);
  if (crc32c(payload) != sum || !parse(payload)) {
    return false;
  }
  read_ += sizeof size + sizeof sum + size;
  return true;
}

bool JournalReader::parse(std::span<const std::uint8_t> rest) {
  std::uint8_t stretch = 0;
  if (!get(rest, stretch) || stretch > 1 || !get(rest, timestamp_) || !get(rest, bootMs_)) {
    return false;
  }
  stretch_ = stretch == 1;
  if (stretch_) {
    if (rest.size() < kJournalMagic.size() + BootClock::kIdSize || std::memcmp(rest.data(), kJournalMagic.data(), kJournalMagic.size()) != 0) {
      return false;
    }
    bootId_.assign(reinterpret_cast<const char*>(rest.data()) + kJournalMagic.size(), BootClock::kIdSize);
    rest = rest.subspan(kJournalMagic.size() + BootClock::kIdSize);
    series_.clear();
  } else if (read_ == 0) {
    return false; // a record without the start of its stretch
  }
  std::uint64_t added = 0;
  if (!getCompact(rest, added) || added > kMostSeries - series_.size()) {
    return false;
  }
  for (; added > 0; --added) {
    if (!addSeries(rest)) {
      return false;
    }
  }
  for (std::uint64_t expected = 0; !rest.empty();) {
    if (!change(rest, expected)) {
      return false;
    }
  }
  return true;
}

bool JournalReader::addSeries(std::span<const std::uint8_t>& rest) {
  std::uint8_t kind = 0;
  std::uint64_t shared = 0;
  std::uint64_t more = 0;
  const std::string_view before = series_.empty() ? std::string_view() : std::string_view(series_.back().key);
  if (!get(rest, kind) || kind > static_cast<std::uint8_t>(Kind::Float) || !getCompact(rest, shared) ||
      !getCompact(rest, more) || shared > before.size() || more > rest.size() || shared + more > kMostJournalKey) {
    return false;
  }
  std::string key(before.substr(0, shared));
  key.append(reinterpret_cast<const char*>(rest.data()), more);
  rest = rest.subspan(more);
  series_.push_back({std::move(key), static_cast<Kind>(kind)});
  return true;
}

bool JournalReader::change(std::span<const std::uint8_t>& rest, std::uint64_t& expected) {
  std::uint64_t number = 0;
  std::uint64_t value = 0;
  if (!getCompact(rest, number)) {
    return false;
  }
  number = expected + codec::unzigzag(number);
  if (number >= series_.size() || !getCompact(rest, value)) {
    return false;
  }
  expected = number + 1;
  Series& series = series_[number];
  series.present = value != kMissing;
  if (value == kWhole) {
    return get(rest, series.word);
  }
  if (value >= kDifference) {
    series.word += codec::unzigzag(value - kDifference);
  }
  return true;
}

} // namespace stellwerk
