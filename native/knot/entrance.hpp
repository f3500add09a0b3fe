// Lets an additional program enter a running container.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"
#include "container/spec.hpp"

#include <cstdint>

namespace stellwerk::knot {

// Identifies the container's knot, even if its pid is reused.
struct KnotIdentity {
  pid_t pid = -1;
  std::uint64_t startTime = 0; // clock ticks since boot
};

struct Entrance {
  Fd user;
  Fd net;
  Fd uts;
  Fd ipc;
  Fd cgroup;
  Fd pid;
  Fd mount;
  Fd root;
  std::vector<std::string> cgroupFolders;

  Joined join() const noexcept;
};

// Opens the namespaces that `namespaces` lists and the root, and finds the cgroups in which the container is now.
Result<Entrance> openEntrance(const KnotIdentity& knot, const Spec& container);

// The specification of a program with the identity, limits and restrictions of the container that `container` describes.
// Without the parts that set up a container, which exists already.
Spec insideOf(const Spec& container, const Entrance& entrance);

// Returns the paths to try for a name without a slash, using PATH in `env`.
std::vector<std::string> candidates(const std::string& name, const std::vector<std::string>& env);

} // namespace stellwerk::knot
