// Reports the memory of a process including its share of shared pages: /proc/PID/smaps_rollup, proc_pid_smaps(5). The
// kernel walks all page tables for it, which takes milliseconds for gigabytes. So it is read for one process on request
// only.
#pragma once

#include "base/failure.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace stellwerk {

// In bytes. A page that n processes map counts as one nth for each.
struct MemoryShare {
  std::uint64_t pss = 0;
  std::uint64_t pssAnon = 0;
  std::uint64_t pssFile = 0;
  std::uint64_t pssShmem = 0;
  std::uint64_t swapPss = 0;
};

MemoryShare parseMemoryShare(std::string_view text) noexcept;
Result<MemoryShare> readMemoryShare(const std::string& procRoot, std::uint32_t pid);

} // namespace stellwerk
