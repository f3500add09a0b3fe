// BLAKE2b without a key (RFC 7693). The state can be saved and restored, so that a known part of a stream is not hashed
// again.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

namespace stellwerk {

class Blake2b {
public:
  static constexpr std::size_t kBlock = 128;
  static constexpr std::size_t kLongest = 64;
  // The chain (8 words), the byte count, the fill level of the block, the digest length, and the block.
  static constexpr std::size_t kStateSize = 64 + 8 + 1 + 1 + kBlock;
  using State = std::array<std::uint8_t, kStateSize>;

  // A digest of 1 to 64 bytes.
  explicit Blake2b(std::size_t digestSize = kLongest) noexcept;

  void update(std::span<const std::uint8_t> bytes) noexcept;
  // Writes the digest. The object must not be used afterwards.
  void finish(std::uint8_t* digest) noexcept;
  std::size_t digestSize() const noexcept { return digestSize_; }

  State state() const noexcept;
  // Returns false if the bytes are not a valid state.
  static bool restore(std::span<const std::uint8_t> bytes, Blake2b& into) noexcept;

  // The instruction set in use: "avx512", "avx2" or "portable". Tests run all that the processor supports.
  enum class Kernel { portable, avx2, avx512 };
  static bool available(Kernel kernel) noexcept;
  static void use(Kernel kernel) noexcept;
  static Kernel best() noexcept;

private:
  std::array<std::uint64_t, 8> chain_;
  std::uint64_t count_ = 0; // bytes compressed so far; stays below 2^64, so the upper word of RFC 7693 is always 0
  std::size_t filled_ = 0;  // bytes waiting in block_; only finish() compresses the last block
  std::size_t digestSize_;
  std::array<std::uint8_t, kBlock> block_ = {};
};

} // namespace stellwerk
