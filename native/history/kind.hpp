// The type of a series, which determines how its 64-bit words are read.
#pragma once

#include <cstdint>

namespace stellwerk {

// The values are also the bytes of `kinds` in a snapshot (src/native/scanner.ts).
enum class Kind : std::uint8_t {
  Counter = 0, // u64
  Integer = 1, // i64
  Float = 2,   // f64
};

} // namespace stellwerk
