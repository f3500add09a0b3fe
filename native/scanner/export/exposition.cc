#include "scanner/export/metrics.hpp"
#include "scanner/export/names.hpp"

#include <algorithm>
#include <deque>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace stellwerk {
namespace {

enum class Quotes : bool { Kept, Escaped };

void putEscaped(std::string& out, std::string_view text, Quotes quotes) {
  for (const char c : text) {
    if (c == '\n') {
      out += "\\n";
    } else {
      if (c == '\\' || (c == '"' && quotes == Quotes::Escaped)) {
        out += '\\';
      }
      out += c;
    }
  }
}

// Properties that the series of a metric share.
struct Metric {
  std::string original;
  std::string name;
  bool counts;
  std::uint32_t family = 0;
};

// Its label text is stored in the common buffer: `{a="b"`, not closed, or nothing; the number follows it.
struct Sample {
  std::uint32_t metric;
  bool hasOriginal; // whether it already has a label `original`
  std::uint32_t labels;
  std::uint32_t number;
  std::size_t at;
};

struct Family {
  std::string name;
  std::string_view original; // the alphabetically first name among the metrics of this family
  bool counts;
  std::vector<Sample> samples;
};

class Exposition {
public:
  // number(text) appends the value to the text.
  template <class Number> void add(const std::vector<Label>& labels, bool counts, Number number) {
    Sample sample{metricOf(originalOf(labels), counts), false, 0, 0, text_.size()};
    for (const auto& [label, value] : labelNames_.of(labels)) {
      putLabel(sample, label, value);
      sample.hasOriginal = sample.hasOriginal || label == "original";
    }
    sample.labels = static_cast<std::uint32_t>(text_.size() - sample.at);
    number(text_);
    sample.number = static_cast<std::uint32_t>(text_.size() - sample.at) - sample.labels;
    samples_.push_back(sample);
  }

  std::string write(bool openMetrics) {
    std::vector<Family> families = group();
    std::sort(families.begin(), families.end(), [](const Family& a, const Family& b) { return a.name < b.name; });
    std::string out;
    constexpr std::size_t kNameBytes = 48;
    out.reserve(text_.size() + samples_.size() * kNameBytes);
    for (const Family& family : families) {
      const std::string name = family.counts ? family.name + "_total" : family.name;
      const std::string& head = openMetrics ? family.name : name;
      const std::string_view type = family.counts ? "counter" : "gauge";
      out += "# HELP ";
      out += head;
      out += ' ';
      // The older format does not escape quotes in help texts and refuses escaped ones.
      putEscaped(out, helpOf(family.original, type), openMetrics ? Quotes::Escaped : Quotes::Kept);
      out += "\n# TYPE ";
      out += head;
      out += ' ';
      out += type;
      out += '\n';
      for (const Sample& sample : family.samples) {
        out += name;
        out += labelsOf(sample);
        out += sample.labels == 0 ? " " : "} ";
        out.append(text_, sample.at + sample.labels, sample.number);
        out += '\n';
      }
    }
    if (openMetrics) {
      out += "# EOF\n";
    }
    return out;
  }

private:
  void putLabel(const Sample& sample, std::string_view name, std::string_view value) {
    text_ += text_.size() == sample.at ? '{' : ',';
    text_ += name;
    text_ += "=\"";
    putEscaped(text_, value, Quotes::Escaped);
    text_ += '"';
  }
  std::string_view labelsOf(const Sample& sample) const noexcept {
    return std::string_view(text_).substr(sample.at, sample.labels);
  }

  std::uint32_t metricOf(std::string_view original, bool counts) {
    auto& known = counts ? counters_ : gauges_;
    const auto found = known.find(original);
    if (found != known.end()) {
      return found->second;
    }
    const auto index = static_cast<std::uint32_t>(metrics_.size());
    metrics_.push_back({std::string(original), familyOf(original, counts), counts});
    known.emplace(original, index);
    return index;
  }

  // If the application has set a label `original`, ours gets another name.
  Sample withOriginal(const Sample& sample, std::string_view original) {
    Sample longer{sample.metric, true, 0, sample.number, text_.size()};
    const std::string before(text_, sample.at, sample.labels + sample.number);
    text_.append(before, 0, sample.labels);
    putLabel(longer, sample.hasOriginal ? "original_name" : "original", original);
    longer.labels = static_cast<std::uint32_t>(text_.size() - longer.at);
    text_.append(before, sample.labels);
    return longer;
  }

  // Resolves conflicts between the names of all series. A family has one type, so a gauge with the name of a counter
  // gets a suffix. If several names become equal in Prometheus' spelling, all but the alphabetically first keep theirs
  // in the label `original`.
  std::vector<Family> group() {
    std::unordered_set<std::string_view> counters;
    for (const Metric& metric : metrics_) {
      if (metric.counts) {
        counters.insert(metric.name);
      }
    }
    std::vector<Family> families;
    std::unordered_map<std::string, std::uint32_t> byName;
    for (Metric& metric : metrics_) {
      std::string name = metric.name;
      if (!metric.counts && counters.contains(name)) {
        name += "_gauge";
      }
      const auto [known, fresh] = byName.try_emplace(name, static_cast<std::uint32_t>(families.size()));
      metric.family = known->second;
      if (fresh) {
        families.push_back({std::move(name), metric.original, metric.counts, {}});
      } else if (lessAsUtf16(metric.original, families[metric.family].original)) {
        families[metric.family].original = metric.original;
      }
    }
    for (const Sample& sample : samples_) {
      const Metric& metric = metrics_[sample.metric];
      Family& family = families[metric.family];
      family.samples.push_back(metric.original == family.original ? sample : withOriginal(sample, metric.original));
    }
    for (Family& family : families) {
      dropTwins(family.samples);
    }
    return families;
  }

  // If several samples have the same labels, keeps the value of the last one at the place of the first one.
  void dropTwins(std::vector<Sample>& samples) const {
    if (samples.size() < 2) {
      return;
    }
    std::unordered_map<std::string_view, std::size_t> places(samples.size());
    std::size_t count = 0;
    for (const Sample& sample : samples) {
      const auto [place, fresh] = places.try_emplace(labelsOf(sample), count);
      samples[place->second] = sample;
      count += fresh ? 1 : 0;
    }
    samples.resize(count);
  }

  std::string text_;
  LabelNames labelNames_;
  std::deque<Metric> metrics_; // in the order of arrival
  ByText<std::uint32_t> counters_;
  ByText<std::uint32_t> gauges_;
  std::vector<Sample> samples_;
};

void putValue(std::string& out, Kind kind, std::uint64_t word) {
  const double value = std::bit_cast<double>(word);
  if (kind == Kind::Counter) {
    putNumber(out, word);
  } else if (kind == Kind::Integer) {
    putNumber(out, static_cast<std::int64_t>(word));
  } else if (std::isinf(value)) {
    out += value > 0 ? "+Inf" : "-Inf";
  } else {
    putNumber(out, value);
  }
}

// /v1/anomalies lists these series.
std::uint64_t anomalousSeries(Scan& scan) {
  const auto anomalies = scan.publication().anomalies();
  const SeriesTable& table = scan.series();
  std::lock_guard lock(table.keysMutex());
  return static_cast<std::uint64_t>(std::count_if(anomalies->begin(), anomalies->end(), [&](const Anomaly& anomaly) {
    return anomaly.id < table.keyCount() && table.key(anomaly.id);
  }));
}

} // namespace

Exported exportExposition(Scan& scan, const ExpositionRequest& request, Pattern& pattern) {
  Exposition exposition;
  eachValue(scan.series(), scan.publication().snapshot(), pattern,
            [&](std::uint32_t, const std::vector<Label>& labels, Kind kind, std::uint64_t word) {
              if (request.processes || !ofProcess(labels)) {
                exposition.add(labels, kind == Kind::Counter, [&](std::string& out) { putValue(out, kind, word); });
              }
            });
  eachState(*scan.publication().states().first, pattern, [&](const std::vector<Label>& labels, double since, std::string_view) {
    if (request.processes || !ofProcess(labels)) {
      exposition.add(labels, false, [&](std::string& out) { putNumber(out, since / 1000); });
    }
  });
  const std::vector<Label> own{{"metric", "anomalous_series"}};
  if (pattern.passes(nameOf(own))) {
    exposition.add(own, false, [&](std::string& out) { putNumber(out, anomalousSeries(scan)); });
  }
  return {exposition.write(request.openMetrics), 0};
}

} // namespace stellwerk
