// A mount tree that moves from the host into the container.
//
// Kernel documentation: open_tree(2), mount_setattr(2), move_mount(2); mount(2) for kernels before 5.12. A tree with
// all its submounts is cloned detached, gets its flags while no process can reach it, and is then attached by its file
// descriptor. So no path is resolved twice. Everything here is async-signal-safe.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

namespace stellwerk {

struct TreeFlags {
  bool readonly = false;
  bool exec = false;
  bool devices = false; // only for bound device nodes; nosuid is always set
};

enum class MountApi { detached, classic };

// Detected by probing: detached if the kernel has open_tree and mount_setattr.
MountApi availableMountApi() noexcept;

struct Tree {
  Fd fd;
  bool detached = false; // false: `fd` is only the location (O_PATH) for a classic bind mount
};

// Takes the tree of `folder`/`path` (of `folder` itself if `path` is empty) with all submounts. EPERM means that the
// caller may not clone trees in this mount namespace.
Result<Tree> takeTree(MountApi api, int folder, const char* path, TreeFlags flags, const char* step) noexcept;

// mount_setattr(2) with MOUNT_ATTR_IDMAP: id N on disk appears as id N inside `userNamespace`. Must be called before
// placeTree.
Result<Done> mapTreeIds(const Tree& tree, int userNamespace, const char* step, const char* subject) noexcept;

// Attaches the tree over `target`. `subject` is the path for error messages.
Result<Done> placeTree(const Tree& tree, int target, TreeFlags flags, const char* step, const char* subject) noexcept;

// Makes the mount whose root is `top` read-only, but not the mounts below it.
Result<Done> sealMount(MountApi api, int top, const char* subject) noexcept;

} // namespace stellwerk
