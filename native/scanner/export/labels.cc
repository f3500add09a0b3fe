#include "scanner/export/labels.hpp"

#include <algorithm>
#include <charconv>
#include <limits>
#include <unordered_map>

namespace stellwerk {
namespace {

constexpr std::uint32_t kNoIndex = std::numeric_limits<std::uint32_t>::max();

// An "array index" of ECMA-262: an integer below 2^32 - 1 in canonical form.
std::uint32_t indexOf(std::string_view name) noexcept {
  if (name.empty() || name.size() > 10 || (name.front() == '0' && name.size() > 1)) {
    return kNoIndex;
  }
  std::uint32_t index = 0;
  const char* const end = name.data() + name.size();
  const auto [rest, error] = std::from_chars(name.data(), end, index);
  return rest == end && error == std::errc{} ? index : kNoIndex;
}

// Whether the labels are sorted and unique, and need neither reordering nor repair.
bool isAsInObject(const std::vector<Label>& labels) noexcept {
  std::string_view before;
  for (const auto& [name, value] : labels) {
    const char first = name.empty() ? '0' : name.front();
    if ((first >= '0' && first <= '9') || first == '_' || name <= before || !isAscii(name) || !isAscii(value)) {
      return false;
    }
    before = name;
  }
  return true;
}

} // namespace

void asInObject(std::vector<Label>& labels, std::deque<std::string>& repairs) {
  if (isAsInObject(labels)) {
    return; // the usual case
  }
  repairs.clear();
  for (auto& [name, value] : labels) {
    for (std::string_view* text : {&name, &value}) {
      std::string scratch;
      if (repaired(*text, scratch).data() == scratch.data()) {
        *text = repairs.emplace_back(std::move(scratch));
      }
    }
  }
  // Assigning this name in JavaScript would set the prototype instead of a property.
  std::erase_if(labels, [](const Label& label) { return label.first == "__proto__"; });
  const auto same = [](const Label& a, const Label& b) { return a.first == b.first; };
  const auto less = [](const Label& a, const Label& b) { return a.first < b.first; };
  // The labels of a key are sorted, so duplicates are adjacent.
  if (!std::is_sorted(labels.begin(), labels.end(), less) ||
      std::adjacent_find(labels.begin(), labels.end(), same) != labels.end()) {
    std::unordered_map<std::string_view, std::size_t> places;
    std::size_t count = 0;
    for (const Label& label : labels) {
      const auto [place, fresh] = places.try_emplace(label.first, count);
      labels[place->second] = label;
      count += fresh ? 1 : 0;
    }
    labels.resize(count);
  }
  if (std::any_of(labels.begin(), labels.end(), [](const Label& label) { return indexOf(label.first) != kNoIndex; })) {
    std::stable_sort(labels.begin(), labels.end(),
                     [](const Label& a, const Label& b) { return indexOf(a.first) < indexOf(b.first); });
  }
}

} // namespace stellwerk
