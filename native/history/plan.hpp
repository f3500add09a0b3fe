// Chooses how a new block encodes its samples, based on the content of the previous block.
#pragma once

#include "history/block.hpp"
#include "history/kind.hpp"
#include "history/walk.hpp"

#include <cstdint>

namespace stellwerk {

struct Plan {
  codec::Mode mode;
  std::uint8_t shift = 0;
  std::uint8_t order = 5; // adapts after some samples
  Track start;
};

Plan firstPlan(Kind kind, std::uint64_t word) noexcept;
// `before` must be complete, without an open run.
Plan planAfter(const Block& before, Kind kind) noexcept;

} // namespace stellwerk
