// Parses PATH.meta, in which an application describes the values in PATH.values, one per line: `TYPE SIZE: {LABELS}`.
// It is untrusted input.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace stellwerk {

enum class ValueType : std::uint8_t { Counter, Signed, Unsigned, Float, State };

struct MetaEntry {
  ValueType type;
  std::uint32_t size; // bytes
  std::uint32_t offset;
  std::vector<std::pair<std::string, std::string>> labels; // sorted by name
};

struct Meta {
  std::vector<MetaEntry> entries; // entries of known types
  std::uint64_t totalSize = 0;    // the least size of .values
  std::vector<std::string> unknownTypes;
  // If `error` is set, the whole file is refused.
  const char* error = nullptr;
  std::uint32_t errorLine = 0; // counts from 1
};

inline constexpr std::size_t kMostMetaEntries = 10'000;

Meta parseMeta(std::string_view text);

} // namespace stellwerk
