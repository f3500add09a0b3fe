// Blocks of three sizes for the encoded samples, and the pool that allocates them. Any series can use a freed block, so
// a store in steady state neither allocates nor fragments.
#pragma once

#include "history/codec.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <vector>

namespace stellwerk {

inline constexpr std::uint32_t kNoBlock = 0xffffffff;

// The header of a block. The code follows it: `used` bits in bytes().
struct Block {
  // Three cache lines. A series that changes by about two bytes at each scan fills such a block in two to three minutes
  // at 2 s per scan. Whole blocks are freed, so at most 5 % more than the hour is kept.
  static constexpr std::size_t kLarge = 192;
  // The first block of a series, because most series never change or end soon.
  static constexpr std::size_t kSmall = 32;
  // The second block. It holds a few changes an hour.
  static constexpr std::size_t kMedium = 64;
  static constexpr std::size_t kHeader = 23;
  // The most samples in a block. A constant series fills one in a day and a half at 2 s per scan.
  static constexpr std::uint32_t kMostSamples = 0xffff;

  std::uint64_t base() const noexcept {
    std::uint64_t word = 0;
    std::memcpy(&word, tail, sizeof word);
    return word;
  }
  void setBase(std::uint64_t word) noexcept { std::memcpy(tail, &word, sizeof word); }
  std::uint8_t* bytes() noexcept { return reinterpret_cast<std::uint8_t*>(this) + kHeader; }
  const std::uint8_t* bytes() const noexcept { return reinterpret_cast<const std::uint8_t*>(this) + kHeader; }

  std::uint32_t next;      // kNoBlock in the newest block
  std::uint32_t firstScan; // scan index of the first operation
  std::uint16_t samples;   // present samples in the block, including those of a run that is still open
  std::uint16_t used;      // bits
  std::uint8_t mode;       // see codec.hpp
  std::uint8_t shift;      // residuals are multiples of 2^shift
  std::uint8_t order;      // initial order of the code for residuals
  std::uint8_t tail[9];    // not aligned: the predicted value before the first sample, then the code
};
static_assert(offsetof(Block, tail) == Block::kHeader - sizeof(std::uint64_t));
static_assert(sizeof(Block) <= Block::kSmall);

// Allocates blocks of one size.
class Slabs {
public:
  explicit Slabs(std::size_t size) : size_(size) {}

  std::uint32_t take() {
    if (free_ == kNoBlock) {
      grow();
    }
    const std::uint32_t index = free_;
    free_ = (*this)[index].next;
    std::memset(static_cast<void*>(&(*this)[index]), 0, size_);
    ++inUse_;
    return index;
  }
  void give(std::uint32_t index) noexcept {
    (*this)[index].next = free_;
    free_ = index;
    --inUse_;
  }
  Block& operator[](std::uint32_t index) const noexcept {
    return *reinterpret_cast<Block*>(slabs_[index / kPerSlab].get() + index % kPerSlab * size_);
  }
  std::size_t bytesInUse() const noexcept { return inUse_ * size_; }
  std::size_t bytesHeld() const noexcept { return slabs_.size() * kPerSlab * size_; }

private:
  static constexpr std::uint32_t kPerSlab = 256; // 48 KiB at a time: rare, yet small enough for a small host

  void grow() {
    const auto base = static_cast<std::uint32_t>(slabs_.size()) * kPerSlab;
    slabs_.push_back(std::make_unique<std::byte[]>(kPerSlab * size_));
    for (std::uint32_t i = kPerSlab; i-- > 0;) {
      Block& block = *new (&(*this)[base + i]) Block;
      block.next = free_;
      free_ = base + i;
    }
  }

  std::size_t size_;
  std::vector<std::unique_ptr<std::byte[]>> slabs_;
  std::uint32_t free_ = kNoBlock;
  std::size_t inUse_ = 0;
};

class BlockPool {
public:
  enum class Size : std::uint32_t { Large = 0, Medium = 1, Small = 2 };

  std::uint32_t take(Size size) {
    const auto kind = static_cast<std::uint32_t>(size);
    const std::uint32_t index = slabs_[kind].take() | kind << kSizeAt;
    (*this)[index].next = kNoBlock;
    return index;
  }
  void give(std::uint32_t index) noexcept { slabs_[index >> kSizeAt].give(index & kIndex); }
  Block& operator[](std::uint32_t index) noexcept { return slabs_[index >> kSizeAt][index & kIndex]; }
  const Block& operator[](std::uint32_t index) const noexcept { return slabs_[index >> kSizeAt][index & kIndex]; }
  // The number of bits of code that fit into the block.
  static unsigned capacity(std::uint32_t index) noexcept {
    return static_cast<unsigned>(kSizes[index >> kSizeAt] - Block::kHeader) * 8;
  }
  // The size of the block that follows this one.
  static Size sizeAfter(std::uint32_t index) noexcept {
    return index >> kSizeAt == static_cast<std::uint32_t>(Size::Small) ? Size::Medium : Size::Large;
  }

  std::size_t bytesInUse() const noexcept {
    return slabs_[0].bytesInUse() + slabs_[1].bytesInUse() + slabs_[2].bytesInUse();
  }
  std::size_t bytesHeld() const noexcept {
    return slabs_[0].bytesHeld() + slabs_[1].bytesHeld() + slabs_[2].bytesHeld();
  }

private:
  static constexpr unsigned kSizeAt = 30; // the two highest bits of an index hold the size of its block
  static constexpr std::uint32_t kIndex = (1u << kSizeAt) - 1;
  static constexpr std::array<std::size_t, 3> kSizes = {Block::kLarge, Block::kMedium, Block::kSmall};

  std::array<Slabs, 3> slabs_{Slabs(kSizes[0]), Slabs(kSizes[1]), Slabs(kSizes[2])};
};
// The longest operation must fit into an empty small block.
static_assert((Block::kSmall - Block::kHeader) * 8 >= codec::kLiteralBits);

} // namespace stellwerk
