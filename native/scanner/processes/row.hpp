// One row of the process table: proc(5).
#pragma once

#include "scanner/cgroups/identity.hpp"
#include "scanner/processes/files.hpp"

#include <memory>
#include <optional>
#include <string>

namespace stellwerk {

struct ProcessRow {
  ProcessStat stat; // except the name, which is below
  ProcessStatus status;
  ProcessIo io;
  std::string name;
  std::shared_ptr<const std::string> cmdline;    // null: none
  std::shared_ptr<const CgroupIdentity> cgroup;  // null: none
  std::optional<std::uint64_t> fds;              // number of open files, at most five scans old
  std::optional<std::uint64_t> oomScore;         // at most thirty scans old
  double startTimestamp = 0;                     // ms since the epoch
};

} // namespace stellwerk
