// A /sys that shows the container's own network interfaces and cgroups. Runtimes such as the JVM, Node.js and Go read
// their limits of memory and CPU there.
#pragma once

#include "base/failure.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

// The hierarchies of cgroup v1 by their controllers, such as "cpu,cpuacct". `text` is /proc/self/cgroup.
std::vector<std::string> hierarchiesIn(std::string_view text);

// Those of this process. Empty: the host uses only cgroup v2.
std::vector<std::string> ownHierarchies();

// Mounts over the working folder, read-only. Fails if the container does not have its own network, or if parts of the
// host's /sys are hidden, as in another container. Async-signal-safe.
Result<Done> mountOwnSys() noexcept;

// Mounts fs/cgroup below the /sys at `target`, read-only. Async-signal-safe.
Result<Done> mountOwnCgroups(int root, const char* target, const std::vector<std::string>& hierarchies) noexcept;

} // namespace stellwerk
