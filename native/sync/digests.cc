// Each step of BLAKE2b waits for the previous one, so one message leaves most of a processor idle. With AVX2, each of
// the four lanes of a register works on its own message.
#include "sync/digests.hpp"

#include "hash/blake2b.hpp"
#include "hash/blake2b_rounds.hpp"

#include <algorithm>
#include <cstring>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

namespace stellwerk {
namespace {

#if defined(__x86_64__)

constexpr std::size_t kLanes = 4;
using Words = std::uint64_t __attribute__((vector_size(8 * kLanes)));

template <unsigned Bytes> [[gnu::target("avx2"), gnu::always_inline]] inline Words rotateBytes(Words words) noexcept {
  constexpr Words positions = {0x0706050403020100, 0x0f0e0d0c0b0a0908, 0x0706050403020100, 0x0f0e0d0c0b0a0908};
  return Words(_mm256_shuffle_epi8(__m256i(words), __m256i(positions >> 8 * Bytes | positions << (64 - 8 * Bytes))));
}

[[gnu::target("avx2"), gnu::always_inline]] inline void mixLanes(Words& a, Words& b, Words& c, Words& d, Words x,
                                                                 Words y) noexcept {
  a += x + b;
  d = Words(_mm256_shuffle_epi32(__m256i(d ^ a), _MM_SHUFFLE(2, 3, 0, 1)));
  c += d;
  b = rotateBytes<3>(b ^ c);
  a += y + b;
  d = rotateBytes<2>(d ^ a);
  c += d;
  b ^= c;
  b = b >> 63 | (b + b);
}

[[gnu::target("avx2"), gnu::always_inline]] inline __m256i loadPairs(const std::uint8_t* low,
                                                                     const std::uint8_t* high) noexcept {
  return _mm256_loadu2_m128i(reinterpret_cast<const __m128i_u*>(high), reinterpret_cast<const __m128i_u*>(low));
}

// `counts` includes these blocks. `lasts` has all bits set in the lanes whose message ends here.
[[gnu::target("avx2")]] void compressLanes(Words* chain, const std::uint8_t* const* blocks, Words counts,
                                           Words lasts) noexcept {
  Words m[16];
  Words v[16];
#pragma GCC unroll 8
  for (std::size_t i = 0; i < 8; ++i) {
    const __m256i even = loadPairs(blocks[0] + 16 * i, blocks[2] + 16 * i);
    const __m256i odd = loadPairs(blocks[1] + 16 * i, blocks[3] + 16 * i);
    m[2 * i] = Words(_mm256_unpacklo_epi64(even, odd));
    m[2 * i + 1] = Words(_mm256_unpackhi_epi64(even, odd));
    v[i] = chain[i];
    v[i + 8] = Words{} + blake2b::kStart[i];
  }
  v[12] ^= counts;
  v[14] ^= lasts;
#pragma GCC unroll 12
  for (std::size_t round = 0; round < blake2b::kRounds; ++round) {
    const std::uint8_t* order = blake2b::kSigma[round % 10];
    // Four columns, then four diagonals.
#pragma GCC unroll 8
    for (std::size_t i = 0; i < 8; ++i) {
      const std::size_t slope = i / 4;
      mixLanes(v[i % 4], v[4 + (i + slope) % 4], v[8 + (i + 2 * slope) % 4], v[12 + (i + 3 * slope) % 4],
               m[order[2 * i]], m[order[2 * i + 1]]);
    }
  }
#pragma GCC unroll 8
  for (std::size_t i = 0; i < 8; ++i) {
    chain[i] ^= v[i] ^ v[i + 8];
  }
}

struct Lane {
  Message rest;
  std::uint64_t count = 0;
  ChunkDigest* digest = nullptr; // null: idle
  std::array<std::uint8_t, Blake2b::kBlock> padded = {};

  const std::uint8_t* takeBlock() noexcept {
    const Message block = rest.first(std::min(rest.size(), Blake2b::kBlock));
    rest = rest.subspan(block.size());
    count += block.size();
    if (block.size() == Blake2b::kBlock) {
      return block.data();
    }
    if (digest != nullptr) {
      std::fill(std::copy(block.begin(), block.end(), padded.begin()), padded.end(), std::uint8_t{0});
    }
    return padded.data();
  }

  std::uint64_t lastMask() const noexcept { return rest.empty() ? ~std::uint64_t{0} : 0; }
};

[[gnu::target("avx2")]] void digestInLanes(std::span<const Message> messages, ChunkDigest* digests) noexcept {
  Words chain[8] = {};
  Lane lanes[kLanes];
  for (std::size_t started = 0, finished = 0; finished < messages.size();) {
    const std::uint8_t* blocks[kLanes];
    for (std::size_t lane = 0; lane < kLanes; ++lane) {
      if (lanes[lane].digest == nullptr && started < messages.size()) {
        lanes[lane] = {.rest = messages[started], .digest = digests + started};
        ++started;
        for (std::size_t i = 0; i < 8; ++i) {
          chain[i][lane] = blake2b::kStart[i];
        }
        chain[0][lane] ^= 0x01010000 ^ sizeof(ChunkDigest); // fan-out 1, depth 1, no key
      }
      blocks[lane] = lanes[lane].takeBlock();
    }
    const auto& [a, b, c, d] = lanes;
    compressLanes(chain, blocks, Words{a.count, b.count, c.count, d.count},
                  Words{a.lastMask(), b.lastMask(), c.lastMask(), d.lastMask()});
    for (std::size_t lane = 0; lane < kLanes; ++lane) {
      if (lanes[lane].digest != nullptr && lanes[lane].rest.empty()) {
        const std::uint64_t words[] = {chain[0][lane], chain[1][lane], chain[2][lane], chain[3][lane]};
        std::memcpy(lanes[lane].digest->data(), words, sizeof words);
        lanes[lane].digest = nullptr;
        ++finished;
      }
    }
  }
}

#endif

} // namespace

void digestAll(std::span<const Message> messages, ChunkDigest* digests) noexcept {
#if defined(__x86_64__)
  if (messages.size() > 1 && Blake2b::available(Blake2b::Kernel::avx2)) {
    return digestInLanes(messages, digests);
  }
#endif
  for (const Message message : messages) {
    Blake2b hash(sizeof(ChunkDigest));
    hash.update(message);
    hash.finish((digests++)->data());
  }
}

} // namespace stellwerk
