// The part of a container start that runs in the child.
#pragma once

#include "container/isolation/limits.hpp"
#include "container/network/listening.hpp"
#include "container/mounts/mounts.hpp"
#include "container/spec.hpp"

#include <linux/filter.h>

namespace stellwerk {

// Everything that the child needs, prepared before the clone.
struct Prepared {
  const Spec& spec;
  MountPlan mounts;
  std::vector<const char*> argv;
  std::vector<const char*> env;
  std::vector<NumberedLimit> limits;
  std::vector<sock_filter> filter;
  std::uint64_t keepCapabilities = 0;
  std::uint64_t rootCapabilities = 0;
  bool setgroupsAllowed = false;
  bool withInit = false;
  Fd null;
  Fd statusRead;
  Fd statusWrite;
  // Only if the init may restart the program.
  Fd restartRead;
  Fd restartWrite;
  // Only with ownGroup.
  Fd stopsRead;
  Fd stopsWrite;
  std::vector<NumberedSocket> sockets;
  // The starter's descriptors, followed by space for those that the child opens.
  std::vector<PassedFd> passed;
  std::vector<Fd> opened;
  // Descriptors that the init needs, also to restart the program, in ascending order; with space for the child's
  // sockets.
  std::vector<int> keptByInit;
};

// Forks the program and returns its pid, or -1. The program reports its start, or why it could not be executed, on
// `channel`.
long startProgram(const Prepared& prepared, int channel) noexcept;

// Turns the process into the container. Uses only async-signal-safe calls and does not allocate; all signals are
// blocked.
[[noreturn]] void runChild(Prepared& prepared, int channel) noexcept;

} // namespace stellwerk
