// Sets the ids of a container: the id maps of its user namespace, and its user and group ids.
//
// Kernel documentation: user_namespaces(7).
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"

namespace stellwerk {

// Whether the map has only the id `own`. An ordinary user may write only such a map, and only after disabling
// setgroups; other maps need newuidmap(1).
bool mapsOnlyItself(const std::vector<IdMapping>& map, unsigned own) noexcept;

// The text for /proc/PID/uid_map.
std::string mapText(const std::vector<IdMapping>& map);

// The id on the host of an id in the container. Without a map they are equal.
std::uint32_t outsideId(const std::vector<IdMapping>& map, std::uint32_t inside) noexcept;

// Called by the starter while the child waits.
Result<Done> writeIdMaps(pid_t child, const Spec& spec);

// Returns false in a user namespace in which setgroups(2) was disabled, and in all namespaces below it.
// Async-signal-safe.
bool setgroupsAllowedHere() noexcept;

// Whether the child will be allowed to call setgroups(2). Must be called before the clone.
bool setgroupsAllowed(const Spec& spec) noexcept;

// Called in the child: takes ids that may own files in the new file systems. Keeps all capabilities. Only for user
// namespaces.
Result<Done> takeSetUpIds(const Spec& spec, bool setgroupsAllowed) noexcept;

// Called in the child: takes the program's ids and supplementary groups. Keeps the capabilities until they are dropped
// explicitly.
Result<Done> takeProgramIds(const Spec& spec, bool setgroupsAllowed) noexcept;

} // namespace stellwerk
