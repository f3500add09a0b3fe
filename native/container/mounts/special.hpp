// Sets up /dev and /proc, which every container gets new. Async-signal-safe.
#pragma once

#include "base/failure.hpp"
#include "container/mounts/tree.hpp"

namespace stellwerk {

// Mounts a tmpfs with harmless device nodes of the host, a new devpts, shm and the usual links. The working folder is
// the mount point.
Result<Done> fillDev(MountApi api, int root, const char* target, bool writable) noexcept;

// Mounts a new devpts. The working folder is the mount point.
Result<Done> mountTerminals(const char* target) noexcept;

// Lets all users of the container's network listen on ports below 1024, and lets `pingGroups` ("FIRST LAST") send ICMP
// echo requests (ip-sysctl.rst). `target` is the container's /proc, before it is masked.
Result<Done> allowAllPorts(int root, const char* target, const char* pingGroups) noexcept;

// Hides files with information about the host or its keys, and makes files that control the kernel read-only.
Result<Done> maskProc(MountApi api, int root, const char* target) noexcept;

} // namespace stellwerk
