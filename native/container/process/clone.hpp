// Clones the child, with the best system call that the kernel has, or within existing namespaces.
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"

#include <cstdint>

namespace stellwerk {

struct Clone {
  pid_t pid = -1;
  int pidfd = -1;
  bool inCgroup = false;
};

// The CLONE_NEW… flags, without the cgroup namespace: its root must be the cgroup that the child joins after the clone.
std::uint64_t cloneFlags(const Namespaces& namespaces) noexcept;

// Like clone3(2): pid 0 in the child; -1 with errno on failure. `cgroup`: a folder of the v2 hierarchy, or -1.
Clone cloneChild(std::uint64_t namespaces, int cgroup) noexcept;

// What the child of cloneWithin runs; the function does not return.
struct ChildTask {
  void (*run)(void* argument);
  void* argument = nullptr;
};

// Clones a child of the calling thread that is in spec.join and in new namespaces within it. An intermediate process
// enters spec.join, clones with CLONE_PARENT and writes the child's id maps, which only a process inside may do. It has
// ended when this returns.
Result<Clone> cloneWithin(const Spec& spec, ChildTask task);

void killAndReap(int pidfd) noexcept;

} // namespace stellwerk
