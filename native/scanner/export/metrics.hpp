// Writes answers with all series, because JavaScript would need a tenth of a second for them. Any thread may call these
// functions; they never delay a scan.
#pragma once

#include "scanner/export/pattern.hpp"
#include "scanner/export/shared.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace stellwerk {

struct Exported {
  std::string bytes;
  std::uint64_t samples = 0; // read from the history
};

struct JsonRequest {
  // The start of the object, before "metrics": `{"host":"a",` or `{`.
  std::string head;
  // Whether the time of the scan follows: `"timestamp":…,`.
  bool timestamp;
  bool states;
  std::uint32_t mostSeries;
  // If set, writes the samples of each series after this time (ms since the epoch) instead of its newest value.
  std::optional<double> since;
  std::uint64_t mostSamples;
};
// {…"metrics":[{"name","labels","kind","value","timestamp","samples"?}],"left_out":…}
Exported exportJson(Scan& scan, const JsonRequest& request, Pattern& pattern);

// {"metrics":[[{labels},time,[kind,value]]]}: all values and states of the newest scan.
Exported exportLists(Scan& scan);

// {HEAD"timestamp":…,"all":[…]}: the process table of the newest scan. GET /all_processes has the same field names.
Exported exportProcesses(Scan& scan, std::string_view head);

struct ExpositionRequest {
  bool openMetrics;
  // Whether to include the kernel's metrics of single processes.
  bool processes;
};
// Writes the format that Prometheus scrapes: families sorted by name, no time stamps (a scrape is "now"), and counters
// with the suffix `_total`. The value of a state is the time at which it was entered, in seconds.
Exported exportExposition(Scan& scan, const ExpositionRequest& request, Pattern& pattern);

} // namespace stellwerk
