// Translates metric and label names to Prometheus, by the rules of src/cantal/openmetrics/name.ts.
#pragma once

#include "scanner/export/labels.hpp"

#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace stellwerk {

// The original name of a series: its label `metric`.
std::string_view originalOf(const std::vector<Label>& labels) noexcept;
// Whether this is the kernel's metric of a single process. Metrics that programs export have other names.
bool ofProcess(const std::vector<Label>& labels);
// A description of the metric, with the unit if the name does not contain it.
std::string helpOf(std::string_view original, std::string_view type);

// The name without the suffix `_total` of counters.
std::string familyOf(std::string_view original, bool counts);

// Allows lookups without creating a std::string.
struct TextHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view text) const noexcept { return std::hash<std::string_view>()(text); }
};
template <class Value> using ByText = std::unordered_map<std::string, Value, TextHash, std::equal_to<>>;

// Caches translated names, because ten thousand series share a few hundred names.
class LabelNames {
public:
  // Returns all labels except `metric`, sorted by name. If two names become equal, adds a number. Valid until the next
  // call.
  const std::vector<Label>& of(const std::vector<Label>& labels);

private:
  std::string_view nameOf(const std::string_view& label);

  ByText<std::string> known_;
  std::vector<Label> named_;
  std::deque<std::string> numbered_;
};

} // namespace stellwerk
