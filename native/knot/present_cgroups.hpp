// Finds the cgroups in which a process is now. See cgroups(7) and proc_pid_mountinfo(5).
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace stellwerk::knot {

// Replaces each folder of `planned` with that of a process in the same hierarchy. `memberships` is the text of its
// /proc/PID/cgroup. A folder stays if `mountinfo` does not show the process's cgroup.
std::vector<std::string> presentCgroups(std::vector<std::string> planned, std::string_view mountinfo,
                                        std::string_view memberships);

} // namespace stellwerk::knot
