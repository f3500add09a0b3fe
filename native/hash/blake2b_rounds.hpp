// Tables and compression functions of BLAKE2b (RFC 7693, sections 2.6, 2.7 and 3.2).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace stellwerk::blake2b {

constexpr std::array<std::uint64_t, 8> kStart = {
    0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1,
    0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179,
};

constexpr std::size_t kRounds = 12;
constexpr std::uint8_t kSigma[10][16] = {
    {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, {14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3},
    {11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4}, {7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8},
    {9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13}, {2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9},
    {12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11}, {13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10},
    {6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5}, {10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0},
};

// Compresses `blocks` blocks of 128 bytes. `count` is the number of bytes before the first one. `last` marks the only
// block as the last one, of which `lastBytes` bytes are used.
using Compress = void (*)(std::uint64_t* chain, const std::uint8_t* bytes, std::size_t blocks, std::uint64_t count,
                          bool last, std::size_t lastBytes) noexcept;

void compressPortable(std::uint64_t*, const std::uint8_t*, std::size_t, std::uint64_t, bool, std::size_t) noexcept;
#if defined(__x86_64__)
void compressAvx2(std::uint64_t*, const std::uint8_t*, std::size_t, std::uint64_t, bool, std::size_t) noexcept;
void compressAvx512(std::uint64_t*, const std::uint8_t*, std::size_t, std::uint64_t, bool, std::size_t) noexcept;
#endif

} // namespace stellwerk::blake2b
