#include "scanner/export/text.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>

namespace stellwerk {
namespace {

constexpr std::uint64_t kMostExact = (std::uint64_t{1} << 53) - 1;

struct Sequence {
  std::size_t length;
  bool valid;
};

// The UTF-8 sequence at this position. For an invalid one, its longest valid prefix, at least one byte. The Unicode
// Standard, table 3-7 and "U+FFFD Substitution of Maximal Subparts".
Sequence sequenceAt(std::string_view text, std::size_t at) noexcept {
  const auto byte = [&](std::size_t i) { return at + i < text.size() ? static_cast<unsigned char>(text[at + i]) : 0u; };
  const unsigned head = byte(0);
  if (head < 0x80) {
    return {1, true};
  }
  const std::size_t length = head >= 0xc2 && head <= 0xdf ? 2 : (head & 0xf0u) == 0xe0 ? 3 : head >= 0xf0 && head <= 0xf4 ? 4 : 1;
  const unsigned least = head == 0xe0 ? 0xa0 : head == 0xf0 ? 0x90 : 0x80;
  const unsigned most = head == 0xed ? 0x9f : head == 0xf4 ? 0x8f : 0xbf;
  std::size_t good = 1;
  while (good < length && byte(good) >= (good == 1 ? least : 0x80) && byte(good) <= (good == 1 ? most : 0xbf)) {
    ++good;
  }
  return {good, length > 1 && good == length};
}

constexpr std::uint64_t eachByte(unsigned char byte) noexcept { return 0x0101010101010101u * byte; }

// Counts bytes that need no escaping, eight at a time. `special` may return true for harmless bytes.
template <class Special> std::size_t plainLength(std::string_view text, Special special) noexcept {
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= text.size(); at += sizeof word) {
    std::memcpy(&word, text.data() + at, sizeof word);
    if (special(word)) {
      break;
    }
  }
  return at;
}

bool beyondAscii(std::uint64_t word) noexcept { return (word & eachByte(0x80)) != 0; }

template <class Whole> void putWhole(std::string& out, Whole value) {
  char digits[24];
  out.append(digits, std::to_chars(digits, digits + sizeof digits, value).ptr);
}

} // namespace

bool isAscii(std::string_view text) noexcept {
  std::size_t at = plainLength(text, beyondAscii);
  while (at < text.size() && static_cast<unsigned char>(text[at]) < 0x80) {
    ++at;
  }
  return at == text.size();
}

std::string_view repaired(std::string_view text, std::string& scratch) {
  std::size_t at = plainLength(text, beyondAscii);
  while (at < text.size()) {
    const Sequence sequence = sequenceAt(text, at);
    if (!sequence.valid) {
      break;
    }
    at += sequence.length;
  }
  if (at == text.size()) {
    return text;
  }
  scratch.assign(text, 0, at);
  while (at < text.size()) {
    const Sequence sequence = sequenceAt(text, at);
    scratch.append(sequence.valid ? text.substr(at, sequence.length) : "\xef\xbf\xbd");
    at += sequence.length;
  }
  return scratch;
}

void putNumber(std::string& out, std::uint64_t value) { putWhole(out, value); }
void putNumber(std::string& out, std::int64_t value) { putWhole(out, value); }

void putNumber(std::string& out, double value) {
  if (!std::isfinite(value)) {
    out += std::isnan(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity";
    return;
  }
  if (std::abs(value) <= static_cast<double>(kMostExact) && value == std::trunc(value)) {
    putWhole(out, static_cast<std::int64_t>(value));
    return;
  }
  // The shortest digits that identify this number, as d.ddde±x.
  char text[32];
  const char* const end = std::to_chars(text, text + sizeof text, std::abs(value), std::chars_format::scientific).ptr;
  const char* const e = std::find(static_cast<const char*>(text), end, 'e');
  int exponent = 0;
  std::from_chars(e[1] == '+' ? e + 2 : e + 1, end, exponent);
  std::string digits(text, 1);
  if (e - text > 2) {
    digits.append(text + 2, static_cast<std::size_t>(e - text - 2));
  }
  const int count = static_cast<int>(digits.size());
  const int point = exponent + 1; // number of digits before the point
  if (value < 0) {
    out += '-';
  }
  constexpr int kMostPlain = 21;
  constexpr int kLeastPlain = -6;
  if (point > kMostPlain || point <= kLeastPlain) {
    out += digits[0];
    if (count > 1) {
      out += '.';
      out.append(digits, 1);
    }
    out += exponent < 0 ? "e-" : "e+";
    putWhole(out, std::abs(exponent));
  } else if (point <= 0) {
    out += "0.";
    out.append(static_cast<std::size_t>(-point), '0');
    out += digits;
  } else if (point >= count) {
    out += digits;
    out.append(static_cast<std::size_t>(point - count), '0');
  } else {
    out.append(digits, 0, static_cast<std::size_t>(point));
    out += '.';
    out.append(digits, static_cast<std::size_t>(point));
  }
}

void putJsonText(std::string& out, std::string_view text) {
  out += '"';
  std::size_t plain = 0;
  const auto hasZero = [](std::uint64_t word) { return ((word - eachByte(1)) & ~word & eachByte(0x80)) != 0; };
  const auto escaped = [hasZero](std::uint64_t word) {
    return ((word - eachByte(0x20)) & ~word & eachByte(0x80)) != 0 || hasZero(word ^ eachByte('"')) ||
           hasZero(word ^ eachByte('\\'));
  };
  for (std::size_t at = plainLength(text, escaped); at < text.size(); ++at) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') {
      continue;
    }
    out.append(text, plain, at - plain);
    plain = at + 1;
    constexpr std::string_view kShort = "\b\t\n\f\r\"\\";
    const std::size_t known = kShort.find(text[at]);
    if (known != std::string_view::npos) {
      out += '\\';
      out += "btnfr\"\\"[known];
    } else {
      constexpr std::string_view kHex = "0123456789abcdef";
      out += "\\u00";
      out += kHex[byte >> 4];
      out += kHex[byte & 15];
    }
  }
  out.append(text, plain);
  out += '"';
}

void putJsonSample(std::string& out, Kind kind, std::uint64_t word) {
  const auto put = [&out](auto value, bool exact) {
    if (!exact) {
      out += '"';
    }
    putNumber(out, value);
    if (!exact) {
      out += '"';
    }
  };
  const auto whole = static_cast<std::int64_t>(word);
  switch (kind) {
  case Kind::Counter:
    put(word, word <= kMostExact);
    break;
  case Kind::Integer:
    put(whole, std::abs(static_cast<double>(whole)) <= static_cast<double>(kMostExact));
    break;
  case Kind::Float:
    put(std::bit_cast<double>(word), std::isfinite(std::bit_cast<double>(word)));
    break;
  }
}

bool lessAsUtf16(std::string_view a, std::string_view b) noexcept {
  const auto [left, right] = std::mismatch(a.begin(), a.end(), b.begin(), b.end());
  if (left == a.end() || right == b.end()) {
    return left == a.end() && right != b.end();
  }
  // In valid UTF-8, characters with four bytes are surrogate pairs (D800 to DFFF) in UTF-16.
  const auto order = [](char head) {
    const auto byte = static_cast<unsigned char>(head);
    return byte >= 0xf0 ? byte - 2 : byte >= 0xee ? byte + 8 : int{byte};
  };
  return order(*left) < order(*right);
}

} // namespace stellwerk
