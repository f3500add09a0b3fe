#include "scanner/export/labels.hpp"
#include "scanner/export/metrics.hpp"

#include <array>

namespace stellwerk {
namespace {

constexpr std::array<std::string_view, 3> kKinds{"Counter", "Integer", "Float"}; // indexed by Kind

void putLabels(std::string& out, const std::vector<Label>& labels) {
  out += '{';
  for (const Label& label : labels) {
    if (&label != labels.data()) {
      out += ',';
    }
    putJsonText(out, label.first);
    out += ':';
    putJsonText(out, label.second);
  }
  out += '}';
}

void putState(std::string& out, double since, std::string_view text) {
  out += '[';
  putNumber(out, since);
  out += ',';
  putJsonText(out, text);
  out += ']';
}

class Rows {
public:
  Rows(std::string& out, std::uint32_t most) : out_(out), most_(most) {}

  bool full() const noexcept { return written_ >= most_; }
  void leaveOut() noexcept { ++leftOut_; }
  std::uint64_t leftOut() const noexcept { return leftOut_; }

  // Writes everything before the value.
  void begin(const std::vector<Label>& labels, std::string_view kind) {
    out_ += written_++ == 0 ? R"({"name":)" : R"(,{"name":)";
    putJsonText(out_, nameOf(labels));
    out_ += R"(,"labels":)";
    putLabels(out_, labels);
    out_ += R"(,"kind":")";
    out_ += kind;
    out_ += R"(","value":)";
  }
  void stamp(std::int64_t timestamp) {
    out_ += R"(,"timestamp":)";
    putNumber(out_, timestamp);
  }

private:
  std::string& out_;
  std::uint32_t most_;
  std::uint32_t written_ = 0;
  std::uint64_t leftOut_ = 0;
};

void newest(Scan& scan, const SnapshotView& view, const JsonRequest& request, Pattern& pattern, Rows& rows, std::string& out) {
  eachValue(scan.series(), view, pattern,
            [&](std::uint32_t, const std::vector<Label>& labels, Kind kind, std::uint64_t word) {
              if (rows.full()) {
                rows.leaveOut();
                return;
              }
              rows.begin(labels, kKinds[static_cast<std::size_t>(kind)]);
              putJsonSample(out, kind, word);
              rows.stamp(view.timestamp);
              out += '}';
            });
  if (!request.states) {
    return;
  }
  const auto [states, timestamp] = scan.publication().states();
  eachState(*states, pattern, [&](const std::vector<Label>& labels, double since, std::string_view text) {
    if (rows.full()) {
      rows.leaveOut();
      return;
    }
    rows.begin(labels, "State");
    putState(out, since, text);
    rows.stamp(timestamp);
    out += '}';
  });
}

// Writes only whole series until the limit is reached, because part of a series would look like a gap.
std::uint64_t sampled(Scan& scan, const SnapshotView& view, const JsonRequest& request, Pattern& pattern, Rows& rows,
                      std::string& out) {
  std::vector<std::int64_t> stamps; // of the scans from `first` on
  std::uint32_t first = 0;
  scan.publication().withHistory([&](const History& history) {
    const Timeline& timeline = history.timeline();
    first = timeline.end();
    while (first != timeline.first() && static_cast<double>(timeline.at(first - 1)) > *request.since) {
      --first;
    }
    for (std::uint32_t at = first; at != timeline.end() && timeline.at(at) <= view.timestamp; ++at) {
      stamps.push_back(timeline.at(at));
    }
  });
  const auto end = first + static_cast<std::uint32_t>(stamps.size());
  std::uint64_t room = request.mostSamples;
  std::vector<std::pair<std::uint32_t, std::uint64_t>> samples;
  eachSeries(scan.series(), pattern, [&](std::uint32_t id, const std::vector<Label>& labels, Kind kind) {
    samples.clear();
    scan.publication().withHistory([&](const History& history) {
      history.read(id, first, end, [&](std::uint32_t at, std::uint64_t word) { samples.emplace_back(at - first, word); });
    });
    if (samples.empty()) {
      return;
    }
    if (rows.full() || samples.size() > room) {
      rows.leaveOut();
      return;
    }
    room -= samples.size();
    rows.begin(labels, kKinds[static_cast<std::size_t>(kind)]);
    putJsonSample(out, kind, samples.back().second);
    rows.stamp(stamps[samples.back().first]);
    out += R"(,"samples":[)";
    for (const auto& [at, word] : samples) {
      out += &word == &samples.front().second ? "[" : ",[";
      putNumber(out, stamps[at]);
      out += ',';
      putJsonSample(out, kind, word);
      out += ']';
    }
    out += "]}";
  });
  return request.mostSamples - room;
}

} // namespace

Exported exportJson(Scan& scan, const JsonRequest& request, Pattern& pattern) {
  const SnapshotView view = scan.publication().snapshot();
  Exported exported;
  std::string& out = exported.bytes;
  out = request.head;
  if (request.timestamp) {
    out += R"("timestamp":)";
    putNumber(out, view.timestamp);
    out += ',';
  }
  out += R"("metrics":[)";
  if (pattern.passesAll()) {
    constexpr std::size_t kRowBytes = 192; // unused pages of the reserved memory are never allocated
    out.reserve(view.count * kRowBytes);
  }
  Rows rows(out, request.mostSeries);
  if (request.since) {
    exported.samples = sampled(scan, view, request, pattern, rows, out);
  } else {
    newest(scan, view, request, pattern, rows, out);
  }
  out += R"(],"left_out":)";
  putNumber(out, rows.leftOut());
  out += '}';
  return exported;
}

Exported exportLists(Scan& scan) {
  const SnapshotView view = scan.publication().snapshot();
  Exported exported;
  std::string& out = exported.bytes;
  out = R"({"metrics":)";
  char before = '[';
  const auto put = [&](const std::vector<Label>& labels, std::int64_t timestamp, std::string_view kind, auto value) {
    out += before;
    before = ',';
    out += '[';
    putLabels(out, labels);
    out += ',';
    putNumber(out, timestamp);
    out += ",[\"";
    out += kind;
    out += "\",";
    value();
    out += "]]";
  };
  Pattern all;
  eachValue(scan.series(), view, all, [&](std::uint32_t, const std::vector<Label>& labels, Kind kind, std::uint64_t word) {
    put(labels, view.timestamp, kKinds[static_cast<std::size_t>(kind)], [&] { putJsonSample(out, kind, word); });
  });
  const auto [states, timestamp] = scan.publication().states();
  eachState(*states, all, [&, seen = timestamp](const std::vector<Label>& labels, double since, std::string_view text) {
    put(labels, seen, "State", [&] { putState(out, since, text); });
  });
  out += before == '[' ? "[]}" : "]}";
  return exported;
}

} // namespace stellwerk
