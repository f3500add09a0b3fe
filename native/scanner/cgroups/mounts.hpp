// Finds the mounted cgroup hierarchies: cgroups(7), proc_pid_mountinfo(5).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

struct CgroupMount {
  bool unified = false;                 // v2
  std::vector<std::string> controllers; // v1: "memory", "cpuacct", "name=systemd"; v2: from cgroup.controllers
  std::string path;                     // below sysRoot
  std::string root;                     // the visible part of the hierarchy; "/" outside containers

  bool has(std::string_view controller) const noexcept;
};

// Parses the text of mountinfo. Paths below /sys are changed to paths below sysRoot. Returns one entry for each
// hierarchy. For v2 the controllers are empty, because they are listed in its cgroup.controllers.
std::vector<CgroupMount> parseCgroupMounts(std::string_view mountinfo, const std::string& sysRoot);

// The hierarchy that names processes: v2 if it has cpu, memory or pids; else v1 name=systemd; else any other.
const CgroupMount* namingHierarchy(const std::vector<CgroupMount>& mounts) noexcept;

// The path of a process in that hierarchy, relative to the visible root, from the text of /proc/PID/cgroup.
std::optional<std::string_view> cgroupPathOf(std::string_view text, const CgroupMount& mount) noexcept;

} // namespace stellwerk
