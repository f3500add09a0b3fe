// The kept samples, for JavaScript.
#pragma once

#include "scanner/scan.hpp"

#include <cstdint>
#include <napi.h>
#include <vector>

namespace stellwerk {

class HistoryReader {
public:
  // history(id, samples): the newest samples of a series, or null if there is no such series.
  Napi::Value samples(const Napi::CallbackInfo& info, Scan& scan);
  // Of all kept scans, newest first.
  Napi::Value scanTimes(const Napi::CallbackInfo& info, Scan& scan);

private:
  void decode(const History& history, std::uint32_t id, Kind kind, std::uint32_t samples);

  // Kept to spare their allocation at each query.
  std::vector<double> times_;
  std::vector<double> numbers_;
  std::vector<std::int64_t> words_;
};

// floats(id, newest, into): fills a Float64Array; false if there is no such series.
Napi::Value readFloatsInto(const Napi::CallbackInfo& info, Scan& scan);

} // namespace stellwerk
