// Finds and creates mount points in folders whose content a container controls. Everything here is async-signal-safe.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

namespace stellwerk {

// Opens (O_PATH) `path` like openInRoot, and creates it and its parents if they are missing, also behind a symbolic link.
// The caller has the ids of the container, which therefore owns what is created. Refuses a path that leads to the root,
// or into proc, sysfs or devpts, on which the container's supervisors rely.
Result<Fd> openMountPoint(int root, const char* path, bool isFolder) noexcept;

} // namespace stellwerk
