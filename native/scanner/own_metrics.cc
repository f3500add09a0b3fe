#include "scanner/own_metrics.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace stellwerk {
namespace {

SeriesRef internOwn(SeriesTable& series, const Reported::Name& name, Kind kind) {
  auto all = name.labels;
  all["group"] = name.group;
  all["metric"] = name.metric;
  std::vector<Label> labels(all.begin(), all.end());
  return series.intern(labels, kind);
}

} // namespace

void Reported::set(std::vector<std::pair<Name, Value>> values) {
  std::lock_guard lock(mutex_);
  std::erase_if(entries_, [](const auto& entry) { return !entry.first.labels.empty(); });
  order_.clear();
  for (auto& [name, value] : values) {
    order_.push_back(&entries_.insert_or_assign(std::move(name), Entry{value}).first->second.value);
  }
}

bool Reported::update(std::span<const double> numbers) {
  std::lock_guard lock(mutex_);
  const auto fits = [](const Value* value, double number) { return valueOf(value->kind, number).has_value(); };
  if (!std::equal(order_.begin(), order_.end(), numbers.begin(), numbers.end(), fits)) {
    return false;
  }
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    *order_[i] = valueOf(order_[i]->kind, numbers[i]).value_or(*order_[i]);
  }
  return true;
}

std::optional<Reported::Value> Reported::valueOf(Kind kind, double number) noexcept {
  constexpr double kMostWhole = 9'007'199'254'740'992; // 2^53
  if (kind == Kind::Float) {
    return Value{kind, std::bit_cast<std::uint64_t>(number)};
  }
  if (!(number >= (kind == Kind::Counter ? 0 : -kMostWhole) && number <= kMostWhole)) {
    return std::nullopt;
  }
  return Value{kind, static_cast<std::uint64_t>(static_cast<std::int64_t>(number))};
}

void Reported::put(SeriesTable& series) {
  std::lock_guard lock(mutex_);
  for (auto& [name, entry] : entries_) {
    if (!series.live(entry.ref)) {
      entry.ref = internOwn(series, name, entry.value.kind);
    }
    series.set(entry.ref, entry.value.word);
  }
}

void OwnMetrics::put(ScanContext& context, const Health& before, Reported& reported) {
  if (before.scans > 0) {
    set(context, "scan.duration", Kind::Integer, static_cast<std::uint64_t>(std::llround(before.lastScanMs * 1000)));
    for (const auto& [phase, micros] : before.phasesUs) {
      set(context, "scan." + phase, Kind::Integer, static_cast<std::uint64_t>(std::llround(micros)));
    }
    set(context, "scan.files_read", Kind::Integer, before.filesRead);
    set(context, "history.bytes", Kind::Integer, before.historyBytes);
    set(context, "series.number", Kind::Integer, before.series);
  }
  set(context, "scan.missed", Kind::Counter, before.missedScans);
  set(context, "series.refused", Kind::Counter, before.refusedSeries);
  for (const auto& [reason, rejection] : context.notes.rejected()) {
    set(context, {"cantal", "values.rejected", {{"reason", std::string(reason)}}}, {Kind::Counter, rejection.count});
  }
  reported.put(context.series);
  std::erase_if(series_, [&context](const auto& entry) { return !context.series.live(entry.second.ref); });
}

void OwnMetrics::set(ScanContext& context, const std::string& metric, Kind kind, std::uint64_t word) {
  set(context, {"cantal", metric, {}}, {kind, word});
}

void OwnMetrics::set(ScanContext& context, const Reported::Name& name, Reported::Value value) {
  Own& own = series_.try_emplace(name, Own{value.kind, {}}).first->second;
  if (!context.series.live(own.ref) || own.kind != value.kind) {
    own = {value.kind, internOwn(context.series, name, value.kind)};
  }
  context.series.set(own.ref, value.word);
}

} // namespace stellwerk
