#include "scanner/own_metrics.hpp"

#include <cmath>

namespace stellwerk {

void OwnMetrics::put(ScanContext& context, const Health& before, const Reported& reported) {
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
  for (const auto& [name, value] : reported.all()) {
    set(context, name, value);
  }
  std::erase_if(series_, [&context](const auto& entry) { return !context.series.live(entry.second.ref); });
}

void OwnMetrics::set(ScanContext& context, const std::string& metric, Kind kind, std::uint64_t word) {
  set(context, {"cantal", metric, {}}, {kind, word});
}

void OwnMetrics::set(ScanContext& context, const Reported::Name& name, Reported::Value value) {
  Own& own = series_.try_emplace(name, Own{value.kind, {}}).first->second;
  if (!context.series.live(own.ref) || own.kind != value.kind) {
    auto all = name.labels;
    all["group"] = name.group;
    all["metric"] = name.metric;
    std::vector<Label> labels(all.begin(), all.end());
    own = {value.kind, context.series.intern(labels, value.kind)};
  }
  context.series.set(own.ref, value.word);
}

} // namespace stellwerk
