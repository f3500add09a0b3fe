// Counts out-of-memory kills in a cgroup. Kernel documentation: cgroup-v2.rst (memory.events, memory.pressure),
// cgroup-v1/memory.rst (memory.oom_control), accounting/psi.rst.
#pragma once

#include "base/fd.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk::knot {

// The number after `oom_kill `, or 0 if it is missing (v1 before Linux 4.13).
std::uint64_t parseOomKills(std::string_view text) noexcept;

class MemoryEvents {
public:
  // Uses the first of the cgroup folders that has the memory controller.
  void open(const std::vector<std::string>& cgroups);
  // Kills since open(), because an instance keeps its cgroup when it restarts.
  std::uint64_t oomKills() const noexcept;
  // The `some` line of memory.pressure without its line end; empty if the kernel does not measure it.
  std::string_view pressure() noexcept;

private:
  std::uint64_t total() const noexcept;

  Fd events_;
  Fd pressure_;
  std::uint64_t before_ = 0;
  char line_[128] = {};
};

} // namespace stellwerk::knot
