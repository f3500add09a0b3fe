// Moves processes into cgroups. Kernel documentation: cgroups(7).
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"
#include "container/spec.hpp"

namespace stellwerk {

bool isUnified(int folder) noexcept;

// Opens the folder of the v2 hierarchy for CLONE_INTO_CGROUP. The descriptor is invalid if the list has none.
Result<Fd> openUnified(const std::vector<std::string>& cgroups);

// Called by the starter before the child continues. If `joinedUnified`, the child is in its v2 group already.
Result<Done> joinCgroups(pid_t child, const std::vector<std::string>& cgroups, bool joinedUnified);

} // namespace stellwerk
