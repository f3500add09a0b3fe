// Options of a scanner. src/native/scanner.ts documents them and their defaults.
#pragma once

#include <cstdint>
#include <string>

namespace stellwerk {

// Which series the metrics of single processes create.
enum class ProcessMetrics : std::uint8_t {
  None,   // none; only the process table and the sums for each cgroup
  ByPid,  // for each process
  ByName, // for each name and cgroup, so that a new process needs no new series
};

struct ScanOptions {
  std::int64_t intervalMs;
  std::int64_t keepHistoryMs;
  std::string procRoot;
  std::string sysRoot;
  std::uint32_t maxSeries;
  ProcessMetrics processMetrics = ProcessMetrics::ByPid;
  bool perCpu = false;           // processor time of each processor, even with more than 64
  bool pressureAverages = false; // psi.….avg10, .avg60 and .avg300 in addition to the totals
  std::string bootId;            // /proc/sys/kernel/random/boot_id (random(4)); empty: not known
};

} // namespace stellwerk
