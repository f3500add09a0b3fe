// Metrics of the scanner itself and of the program around it, in the same table as all others:
// {"group":"cantal","metric":…}, or another group that the program chooses.
#pragma once

#include "scanner/collector.hpp"
#include "scanner/publication.hpp"

#include <map>
#include <mutex>
#include <string>

namespace stellwerk {

// Metrics that the program around the scanner reports. Those without labels stay until it reports new values.
// Those with labels describe things that come and go, so they end with the first report that omits them.
class Reported {
public:
  struct Value {
    Kind kind;
    std::uint64_t word;
  };
  struct Name {
    std::string group;
    std::string metric;
    std::map<std::string, std::string> labels;
    auto operator<=>(const Name&) const = default;
  };

  // Any thread may call this.
  void set(std::map<Name, Value> values) {
    std::lock_guard lock(mutex_);
    std::erase_if(values_, [](const auto& entry) { return !entry.first.labels.empty(); });
    values.merge(values_);
    values_ = std::move(values);
  }
  std::map<Name, Value> all() const {
    std::lock_guard lock(mutex_);
    return values_;
  }

private:
  mutable std::mutex mutex_;
  std::map<Name, Value> values_;
};

class OwnMetrics {
public:
  // `before` describes the last scan, because the current one is not finished. Times are in µs.
  void put(ScanContext& context, const Health& before, const Reported& reported);

private:
  struct Own {
    Kind kind;
    SeriesRef ref;
  };
  void set(ScanContext& context, const std::string& metric, Kind kind, std::uint64_t word);
  void set(ScanContext& context, const Reported::Name& name, Reported::Value value);

  std::map<Reported::Name, Own> series_;
};

} // namespace stellwerk
