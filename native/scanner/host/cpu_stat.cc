// /proc/stat: proc_stat(5). Processor time in clock ticks, in total and for each processor.
#include "base/number.hpp"
#include "scanner/collector.hpp"

#include <array>
#include <fcntl.h>

namespace stellwerk {
namespace {

constexpr std::array<const char*, 10> kCpuFields = {"user", "nice",    "system", "idle",  "iowait",
                                                 "irq",  "softirq", "steal",  "guest", "guest_nice"};
// With more processors, the series for each processor would be most of a host's series, so they must be enabled
// explicitly.
constexpr std::size_t kMostUnasked = 64;
// The kernel computes some of these times from several clocks, so that they may step back a little (proc_stat(5), iowait).
// Readers would take that for a restart of the counter and see its whole value as growth. A larger step is one.
constexpr std::uint64_t kMostStepBack = 3'000; // half a minute

// More than Linux supports (NR_CPUS).
constexpr std::uint64_t kMostProcessors = 16'384;

std::size_t processorsIn(std::string_view text) noexcept {
  std::size_t count = 0;
  for (std::size_t at = text.find("\ncpu"); at != std::string_view::npos; at = text.find("\ncpu", at + 1)) {
    ++count;
  }
  return count;
}

class CpuStat final : public Collector {
public:
  CpuStat(const std::string& procRoot, bool each) : path_(procRoot + "/stat"), askedForEach_(each) {}

  void collect(ScanContext& context) override {
    std::string_view text;
    if (!file_.read(context.reader, AT_FDCWD, path_.c_str(), text)) {
      return;
    }
    const bool each = askedForEach_ || processorsIn(text) <= kMostUnasked;
    Cursor cursor(text);
    while (!cursor.done()) {
      Cursor line(cursor.line());
      std::string_view key = line.word();
      if (key == "cpu") {
        ticks(context, line, "", all_);
      } else if (key.starts_with("cpu")) {
        std::uint64_t number = 0;
        if (each && parseUnsigned(key.substr(3), number) && number < kMostProcessors) {
          if (each_.size() <= number) {
            each_.resize(number + 1);
          }
          ticks(context, line, key.substr(3), each_[number]);
        }
      } else {
        for (auto& [name, series] : totals_) {
          std::uint64_t value = 0;
          line.skipSpaces();
          if (key == name && line.readUnsigned(value)) {
            series.set(context.series, value);
          }
        }
      }
    }
  }

private:
  struct Times {
    std::array<SeriesRef, kCpuFields.size()> refs;
    std::array<std::uint64_t, kCpuFields.size()> highest{};
  };

  static void ticks(ScanContext& context, Cursor& line, std::string_view processor, Times& times) {
    for (std::size_t i = 0; i < kCpuFields.size(); ++i) {
      std::uint64_t value = 0;
      line.skipSpaces();
      if (!line.readUnsigned(value)) {
        return;
      }
      std::uint64_t& highest = times.highest[i];
      if (value >= highest || highest - value > kMostStepBack) {
        highest = value;
      }
      SeriesRef& ref = times.refs[i];
      if (!context.series.live(ref)) {
        std::string metric = std::string("cpu.") + kCpuFields[i];
        std::vector<Label> labels{{"metric", metric}};
        if (!processor.empty()) {
          labels.emplace_back("cpu", processor);
        }
        ref = context.series.intern(labels, Kind::Counter);
      }
      context.series.set(ref, highest);
    }
  }

  std::string path_;
  bool askedForEach_;
  KeptFile file_;
  Times all_;
  std::vector<Times> each_;
  std::pair<std::string_view, NamedSeries> totals_[5] = {
      {"ctxt", {"cpu.ctxt", Kind::Counter}},
      {"processes", {"cpu.forks", Kind::Counter}},
      {"intr", {"intr", Kind::Counter}},
      {"procs_running", {"procs_running", Kind::Integer}},
      {"procs_blocked", {"procs_blocked", Kind::Integer}},
  };
};

} // namespace

std::unique_ptr<Collector> makeCpuStat(const ScanOptions& options) {
  return std::make_unique<CpuStat>(options.procRoot, options.perCpu);
}

} // namespace stellwerk
