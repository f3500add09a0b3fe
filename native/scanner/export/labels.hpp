// Iterates over the series of the newest scan, with labels in the property order of JavaScript objects.
#pragma once

#include "scanner/export/pattern.hpp"
#include "scanner/export/shared.hpp"
#include "scanner/export/text.hpp"

#include <bit>
#include <cmath>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

// Orders the labels as properties of a JavaScript object: array indices first, ascending, then the others as they are.
// Of duplicate names the last value counts. `repairs` holds texts that were not valid UTF-8.
void asInObject(std::vector<Label>& labels, std::deque<std::string>& repairs);

// Null if there is no such label.
inline const std::string_view* labelOf(const std::vector<Label>& labels, std::string_view name) noexcept {
  for (const Label& label : labels) {
    if (label.first == name) {
      return &label.second;
    }
  }
  return nullptr;
}

// The value of the label `metric`, or else of `state`; empty if there is neither.
inline std::string_view nameOf(const std::vector<Label>& labels) noexcept {
  const std::string_view* name = labelOf(labels, "metric");
  name = name == nullptr ? labelOf(labels, "state") : name;
  return name == nullptr ? std::string_view() : *name;
}

// Calls sink(id, labels, kind) for each numeric series whose name matches. The arguments are valid only during the
// call.
template <class Sink> void eachSeries(const SeriesTable& table, Pattern& pattern, Sink sink) {
  std::vector<Label> labels;
  std::deque<std::string> repairs;
  eachKey(table, 0, [&](std::uint32_t id, Kind kind, std::string_view key) {
    labels.clear();
    decodeKey(key, [&](std::string_view name, std::string_view value) { labels.emplace_back(name, value); });
    asInObject(labels, repairs);
    if (pattern.passes(nameOf(labels))) {
      sink(id, labels, kind);
    }
  });
}

// Also passes the value of the newest scan. Skips series without one.
template <class Sink> void eachValue(const SeriesTable& table, const SnapshotView& view, Pattern& pattern, Sink sink) {
  eachSeries(table, pattern, [&](std::uint32_t id, const std::vector<Label>& labels, Kind kind) {
    if (id >= view.count || view.memory->fresh[id] == 0) {
      return;
    }
    const std::uint64_t word = view.memory->values[id];
    if (kind != Kind::Float || !std::isnan(std::bit_cast<double>(word))) {
      sink(id, labels, kind, word);
    }
  });
}

// Calls sink(labels, since, text) for each state.
template <class Sink> void eachState(const std::vector<StateRow>& states, Pattern& pattern, Sink sink) {
  std::vector<Label> labels;
  std::deque<std::string> repairs;
  std::string text;
  for (const StateRow& row : states) {
    labels.assign(row.labels.begin(), row.labels.end());
    asInObject(labels, repairs);
    if (pattern.passes(nameOf(labels))) {
      sink(labels, static_cast<double>(row.since), repaired(row.text, text));
    }
  }
}

} // namespace stellwerk
