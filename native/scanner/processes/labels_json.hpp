// Parses a JSON object of strings (RFC 8259). Integers and booleans become text.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace stellwerk {

enum class LabelsResult {
  Labels,
  NotLabels, // valid JSON, but not an object of plain values
  Invalid,   // not valid JSON
};

using OwnedLabels = std::vector<std::pair<std::string, std::string>>;

// On success the labels are sorted by name. For a repeated name the last value counts.
LabelsResult parseLabels(std::string_view text, OwnedLabels& labels);

bool validUtf8(std::string_view text) noexcept;
// Replaces each invalid sequence by U+FFFD.
std::string lossyUtf8(std::string_view text);

} // namespace stellwerk
