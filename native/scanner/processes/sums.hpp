// Sums of process metrics for each cgroup, and for each process name within it. They need no new series for each new
// process.
#pragma once

#include "scanner/collector.hpp"
#include "scanner/processes/row.hpp"

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace stellwerk {

// What a process has used since its start, and which part is already included in a sum.
struct ProcessCounters {
  static constexpr std::size_t kCount = 4; // user_time, system_time, read_bytes, write_bytes
  std::array<std::optional<std::uint64_t>, kCount> last;
  bool met = false;
};

// Gauges are sums over the processes of the current scan. Counters never decrease: each scan adds what each process has
// used since the previous scan. So the usage of a process stays in the sum when it ends or moves to another group. All
// earlier usage of a new process is added. Usage between the last scan of a process and its end is not included; the
// kernel's own counters (cgroup.cpu.usage, cgroup.io.rbytes) include it.
class ProcessSum {
public:
  // If `process` is empty, the sum covers the whole group.
  ProcessSum(std::shared_ptr<const CgroupIdentity> cgroup, std::string process)
      : cgroup_(std::move(cgroup)), process_(std::move(process)) {}

  void add(std::uint64_t scan, const ProcessRow& row, std::uint64_t pageSize,
           const std::array<std::optional<std::uint64_t>, ProcessCounters::kCount>& grown) noexcept;
  void publish(ScanContext& context);
  void retire(SeriesTable& series);
  std::uint64_t seen() const noexcept { return seen_; } // the last scan in which it had a process
  const CgroupIdentity* cgroup() const noexcept { return cgroup_.get(); }
  bool whole() const noexcept { return process_.empty(); }
  const std::string& process() const noexcept { return process_; }

private:
  static constexpr std::size_t kLevels = 6; // number, num_threads, num_fds, vsize, rss, swap
  std::shared_ptr<const CgroupIdentity> cgroup_;
  std::string process_;
  std::uint64_t seen_ = 0;
  std::array<std::uint64_t, kLevels> levels_ = {};
  std::array<std::optional<std::uint64_t>, ProcessCounters::kCount> counters_;
  std::array<SeriesRef, kLevels + ProcessCounters::kCount> refs_;
};

class ProcessSums {
public:
  using Sum = std::shared_ptr<ProcessSum>;

  // Returns the sum for a group and process name, and creates it if needed. `cgroup` may be null if `process` is not
  // empty.
  Sum of(const std::shared_ptr<const CgroupIdentity>& cgroup, const std::string& process);
  // Publishes the sums of this scan. `exists(name)` returns whether the group exists, even without processes.
  void publish(ScanContext& context, const std::function<bool(const std::string&)>& exists);

private:
  std::map<std::string, Sum> sums_;
};

// Returns what a process has used since the previous scan, and updates its counters.
std::array<std::optional<std::uint64_t>, ProcessCounters::kCount> grown(ProcessCounters& counters, const ProcessRow& row);

} // namespace stellwerk
