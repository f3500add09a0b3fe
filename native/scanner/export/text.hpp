// Writes texts and numbers as JavaScript does, so that an answer does not depend on which part of the process wrote it.
#pragma once

#include "history/kind.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace stellwerk {

bool isAscii(std::string_view text) noexcept;

// Replaces each invalid UTF-8 sequence by U+FFFD, as JavaScript does. `scratch` stores the result if it differs.
std::string_view repaired(std::string_view text, std::string& scratch);

// Number::toString of ECMA-262; infinities become `Infinity`.
void putNumber(std::string& out, double value);
void putNumber(std::string& out, std::uint64_t value);
void putNumber(std::string& out, std::int64_t value);

// JSON.stringify() of ECMA-262 for a text in valid UTF-8.
void putJsonText(std::string& out, std::string_view text);
// Writes a sample as JSON. Infinities and integers beyond 2^53 become strings, because JSON numbers cannot hold them.
void putJsonSample(std::string& out, Kind kind, std::uint64_t word);

// Compares by UTF-16 code units, as JavaScript does: characters beyond U+FFFF come before U+E000 to U+FFFF.
bool lessAsUtf16(std::string_view a, std::string_view b) noexcept;

} // namespace stellwerk
