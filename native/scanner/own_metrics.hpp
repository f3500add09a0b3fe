// Metrics of the scanner itself and of the program around it, in the same table as all others:
// {"group":"cantal","metric":…}, or another group that the program chooses.
#pragma once

#include "scanner/collector.hpp"
#include "scanner/publication.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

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

  // Any thread may call these.
  void set(std::vector<std::pair<Name, Value>> values);
  // Gives new values to the metrics of the last `set`, in its order. Returns false, and changes nothing, unless they fit.
  bool update(std::span<const double> numbers);

  // Empty if the number does not fit the kind.
  static std::optional<Value> valueOf(Kind kind, double number) noexcept;
  // Only the scanning thread may call this.
  void put(SeriesTable& series);

private:
  struct Entry {
    Value value;
    SeriesRef ref = {};
  };

  std::mutex mutex_;
  std::map<Name, Entry> entries_;
  std::vector<Value*> order_; // into entries_
};

class OwnMetrics {
public:
  // `before` describes the last scan, because the current one is not finished. Times are in µs.
  void put(ScanContext& context, const Health& before, Reported& reported);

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
