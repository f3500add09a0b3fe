// The knot's status file. It tells the tree, also after a restart of the tree, which container runs.
#pragma once

#include "base/failure.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <sys/types.h>

namespace stellwerk::knot {

enum class Phase { starting, running, stopping, ended };

struct Status {
  Phase phase = Phase::starting;
  pid_t knotPid = 0;
  std::uint64_t knotStartTime = 0; // clock ticks since boot, proc_pid_stat(5) field 22
  pid_t pid = 0;                   // of the program, as seen on the host
  std::uint64_t startTime = 0;
  std::uint64_t startedAtMs = 0; // ms since the epoch
  std::uint64_t endedAtMs = 0;
  std::optional<int> exitCode;
  std::optional<int> signal;
  const Failure* failure = nullptr;
  std::uint64_t restarts = 0; // of the program within this container (restart-process-only)
  std::uint64_t oomKills = 0; // in the container's cgroup, since the start
  std::string_view memoryPressure; // set at the end if oomKills is not 0: the `some` line of memory.pressure
  bool killed = false;             // the program did not end in time after its stop signal
  bool stopped = false;            // it has got that signal, on request or at the end of a lease
};

// Large enough for every Status: escaping makes the texts of a Failure at most six times longer.
inline constexpr std::size_t kStatusBytes = 4096;

// Writes the JSON into `buffer` without allocating.
std::string_view encodeStatus(const Status& status, std::span<char, kStatusBytes> buffer) noexcept;

// Field 22 of /proc/PID/stat, or 0 if the process has ended. The name in field 2 may contain any character.
std::uint64_t startTimeOf(pid_t pid) noexcept;
std::uint64_t parseStartTime(std::string_view stat) noexcept;

// Writes status.tmp next to `status` and renames it (rename(2)).
Result<Done> writeStatus(int stateDir, const Status& status) noexcept;

// Writes what the program last printed to `last-output`. Unlike the status, it is not readable for everybody.
Result<Done> writeLastOutput(int stateDir, std::string_view text) noexcept;

} // namespace stellwerk::knot
