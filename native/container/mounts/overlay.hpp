// Overlay mounts (Documentation/filesystems/overlayfs.rst) by the root user of a user namespace. Whiteouts and similar
// marks are stored in user.overlay.* attributes (mount option userxattr, Linux 5.11). Everything here is
// async-signal-safe.
#pragma once

#include "base/failure.hpp"

#include <cstddef>

namespace stellwerk {

struct OverlayFolders {
  const int* lowers = nullptr; // descriptors, uppermost first; at least one
  std::size_t lowerCount = 0;
  int upper = -1; // on the same file system as `work`; -1: the mount is read-only
  int work = -1;
  bool isVolatile = false; // neither fsync(2) nor the unmount waits for the disk
};

// The number of lower folders that fit into the one page of options of mount(2).
inline constexpr std::size_t kMostLowers = 150;

// Mounts over the working folder. The options refer to /proc/self/fd, so paths need no escaping and may be long.
Result<Done> mountOverlayHere(const OverlayFolders& folders, const char* subject) noexcept;

// Mounts with one lower folder. The upper folder gets the mode and owner of the lower one, because they apply to the
// merged folder.
Result<Done> mountOverlayOver(int lower, int upper, int work, int target, const char* subject) noexcept;

// Covers the empty folder `folder` with an overlay of `lower`, so that all writes go to the file system of `folder`.
// Creates the folders `upper` and `work` in it. On failure `folder` is empty again.
Result<Done> mountOverlayWithin(int lower, int folder, const char* subject) noexcept;

} // namespace stellwerk
