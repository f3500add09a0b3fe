// Collects all processes and the metrics that they export: proc(5).
#pragma once

#include "scanner/cgroups/mounts.hpp"
#include "scanner/cgroups/cgroups.hpp"
#include "scanner/collector.hpp"
#include "scanner/processes/row.hpp"
#include "scanner/processes/sums.hpp"
#include "scanner/processes/values_file.hpp"

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace stellwerk {

// Number of processes with a file that this user may not read in the current scan.
struct Denied {
  std::uint64_t count = 0;
  int error = 0; // errno
};
using DeniedByFile = std::map<std::string, Denied>; // by file name in /proc/PID

class Processes final : public Collector {
public:
  // `naming`: the hierarchy whose groups name the processes; std::nullopt if there is none.
  Processes(const std::string& procRoot, std::optional<CgroupMount> naming, ProcessMetrics metrics, Cgroups& cgroups);
  void collect(ScanContext& context) override;
  // Reads the values files of the processes found in this scan.
  void collectValues(ScanContext& context, std::vector<StateRow>& states);
  // The process table of this scan, sorted by pid. It does not change while a caller holds it.
  std::shared_ptr<const std::vector<ProcessRow>> table() const noexcept { return table_; }
  const std::vector<ProcessRow>& rows() const noexcept { return *table_; }
  DeniedByFile denied() const;

private:
  static constexpr std::size_t kMetrics = 11;
  struct Process {
    ProcessRow row;               // as last read
    std::uint64_t seen = 0;       // last scan that found it
    int looks = 0;                // 2: two or more
    std::uint64_t lookAt = 0;     // scan at which the cgroup, command line and environment are read again
    std::uint64_t readAllAt = 0;  // scan at which all files are read, even if the process has not run
    std::optional<RunStamp> ran;  // null: not known
    bool ranUnknown = false;      // schedstat is missing; valid until the next check
    KeptFile schedstat;
    KeptFile stat;
    KeptFile status;
    KeptFile io;
    int ioError = 0; // errno of an unreadable file; valid until the next check
    int environError = 0;
    std::string appname;
    bool appnameRefused = false;
    std::array<SeriesRef, kMetrics> refs;
    std::unique_ptr<ValuesFile> values;
    std::string valuesPath;
    ProcessCounters counters;
    ProcessSums::Sum groupSum;
    ProcessSums::Sum nameSum;
  };

  void list(ScanContext& context);
  bool read(ScanContext& context, std::uint32_t pid, Process& process);
  bool readFiles(ScanContext& context, std::uint32_t pid, Process& process);
  bool readKept(ScanContext& context, KeptFile& file, std::uint32_t pid, const char* name, std::string_view& text);
  bool hasNotRun(ScanContext& context, std::uint32_t pid, Process& process);
  void countFiles(ScanContext& context, std::uint32_t pid, Process& process);
  void look(ScanContext& context, std::uint32_t pid, Process& process);
  bool mayShowArguments(ScanContext& context, std::uint32_t pid);
  void lookAtEnvironment(ScanContext& context, std::uint32_t pid, Process& process, std::string& appname,
                         std::string& valuesPath);
  static void retire(ScanContext& context, const Process& process);
  void put(ScanContext& context, std::uint32_t pid, Process& process);
  void sum(ScanContext& context, Process& process);

  std::string procRoot_;
  Fd proc_;
  std::optional<CgroupMount> naming_;
  ProcessMetrics metrics_;
  Cgroups& cgroups_;
  std::uint64_t pageSize_;
  double bootTimeMs_ = 0;
  std::map<std::uint32_t, Process> known_; // by pid
  std::vector<std::uint32_t> pids_;
  ProcessSums sums_;
  // Used in turn, so that the memory of their strings is reused.
  std::array<std::shared_ptr<std::vector<ProcessRow>>, 3> tables_;
  std::shared_ptr<std::vector<ProcessRow>> table_ = std::make_shared<std::vector<ProcessRow>>();
  SeenInodes seenInodes_;
  std::map<std::string, std::int64_t, std::less<>> refusalsSaid_; // by cgroup: last message about too many series
};

} // namespace stellwerk
