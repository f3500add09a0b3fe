// BLAKE2b-256 of many independent messages.
#pragma once

#include <array>
#include <cstdint>
#include <span>

namespace stellwerk {

using ChunkDigest = std::array<std::uint8_t, 32>;
using Message = std::span<const std::uint8_t>;

// Writes one digest for each message.
void digestAll(std::span<const Message> messages, ChunkDigest* digests) noexcept;

} // namespace stellwerk
