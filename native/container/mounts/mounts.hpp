// The mounts of a container: which trees are taken from the host, and how the container's file tree is built from them.
#pragma once

#include "container/spec.hpp"
#include "container/mounts/tree.hpp"

#include <string>
#include <vector>

namespace stellwerk {

// Prepared before the clone. After that, only file descriptors are set.
class MountPlan {
public:
  explicit MountPlan(const Spec& spec, MountApi api = availableMountApi());

  // Takes the trees that the caller may clone. If it may clone none, because it is an ordinary user outside the new
  // namespaces, the child takes them. A privileged caller must take them itself, because a child in a user namespace
  // cannot enter private folders of other users.
  Result<Done> takeAsStarter() noexcept;

  // Called by the starter after the child's id maps are written and before the child continues: sets up the id-mapped
  // mounts.
  Result<Done> mapIds(int userNamespace) noexcept;

  // Called in the child while it has the starter's ids: stops mount propagation, takes the remaining trees and attaches
  // the root.
  Result<Done> takeAsChild() noexcept;

  // Called in the child with ids that may own files of a tmpfs.
  Result<Done> mountAll() noexcept;

  // Enters the new root with pivot_root(2) and detaches the old one.
  Result<Done> enterRoot() noexcept;

private:
  struct Entry {
    const Mount* mount;
    const char* source; // nullptr: nothing is taken from the host
    TreeFlags flags;
    Tree tree;
    Fd folder;           // for a copy that may become an overlay: the source, opened before the root hides it
    std::string options; // for a tmpfs
    Fd toSeal;           // a mount that becomes read-only after all others are in place
  };

  Result<Tree> take(const Entry& entry) const noexcept;
  Result<Done> overlayRoot() const noexcept;
  Result<Done> takeImagePaths() noexcept;
  Result<Fd> openTarget(const Entry& entry) const noexcept;
  Result<Done> place(Entry& entry, int target) noexcept;
  Result<Done> mountSecret(Entry& entry, int target) noexcept;
  Result<Done> sealAll() noexcept;
  Result<Done> mountOne(Entry& entry) noexcept;

  const Spec& spec_;
  MountApi api_;
  Tree rootTree_;
  Fd root_; // the future `/`
  std::vector<Entry> entries_;
  // Only in the image mode.
  std::vector<std::string> hierarchies_;
  std::string pingGroups_;
};

} // namespace stellwerk
