#include "container/mounts/mounts.hpp"

#include "container/mounts/fill.hpp"
#include "container/kernel.hpp"
#include "container/mounts/mount_point.hpp"
#include "container/mounts/overlay.hpp"
#include "container/mounts/own_sys.hpp"
#include "container/mounts/path.hpp"
#include "container/mounts/special.hpp"

#include <cstdio>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

namespace stellwerk {
namespace {

TreeFlags rootFlags(const Spec& spec) noexcept { return {.readonly = !spec.writableRoot, .exec = true}; }

std::string tmpfsOptions(const Mount& mount) {
  char text[64];
  if (mount.sizeBytes == 0) {
    snprintf(text, sizeof text, "mode=%o", mount.mode);
  } else {
    snprintf(text, sizeof text, "mode=%o,size=%llu", mount.mode, static_cast<unsigned long long>(mount.sizeBytes));
  }
  return text + (mount.owner ? ",uid=" + std::to_string(*mount.owner) : "") +
         (mount.ownerGroup ? ",gid=" + std::to_string(*mount.ownerGroup) : "");
}

unsigned long tmpfsFlags(const Mount& mount) noexcept {
  return MS_NOSUID | MS_NODEV | (mount.sealed ? MS_RDONLY : 0) | (mount.noExec ? MS_NOEXEC : 0);
}

const char* stepOf(Mount::Kind kind) noexcept {
  switch (kind) {
  case Mount::Kind::bind:
    return "bind";
  case Mount::Kind::tmpfs:
    return "mount tmpfs";
  case Mount::Kind::proc:
    return "mount proc";
  case Mount::Kind::dev:
    return "mount dev";
  case Mount::Kind::pts:
    return "mount devpts";
  case Mount::Kind::sys:
    return "mount sys";
  case Mount::Kind::image:
    return "mount read-only path";
  case Mount::Kind::secret:
    return "mount secret file";
  case Mount::Kind::folder:
    return "make folder";
  case Mount::Kind::file:
    return "make file";
  case Mount::Kind::copy:
    return "copy";
  }
  return "mount";
}

} // namespace

MountPlan::MountPlan(const Spec& spec, MountApi api) : spec_(spec), api_(api) {
  if (spec.overlayBytes) {
    hierarchies_ = ownHierarchies();
    const IdMapping groups = spec.gidMap.empty() ? IdMapping{} : spec.gidMap.front();
    pingGroups_ = std::to_string(groups.inside) + ' ' + std::to_string(groups.inside + groups.count - 1);
  }
  for (const Mount& mount : spec.mounts) {
    Entry entry = {.mount = &mount, .source = nullptr, .flags = {}, .tree = {}, .folder = {}, .options = {}, .toSeal = {}};
    switch (mount.kind) {
    case Mount::Kind::bind:
      entry.source = mount.source.c_str();
      entry.flags = {.readonly = mount.readonly, .exec = mount.exec, .devices = mount.devices};
      break;
    case Mount::Kind::tmpfs:
      entry.options = tmpfsOptions(mount);
      break;
    case Mount::Kind::sys:
      entry.source = "/sys";
      entry.flags = {.readonly = true};
      break;
    case Mount::Kind::proc:
      // Mounting a new proc needs a pid namespace that belongs to the container's user namespace; otherwise the host's
      // /proc is bound.
      if (!spec.namespaces.pid) {
        entry.source = "/proc";
      }
      break;
    case Mount::Kind::copy:
      entry.source = mount.source.c_str();
      entry.flags = {.readonly = true};
      break;
    case Mount::Kind::image:
      entry.flags = {.exec = true};
      break;
    case Mount::Kind::secret:
      entry.flags = {.readonly = true, .exec = mount.exec};
      break;
    case Mount::Kind::dev:
    case Mount::Kind::pts:
    case Mount::Kind::folder:
    case Mount::Kind::file:
      break;
    }
    entries_.push_back(std::move(entry));
  }
}

Result<Tree> MountPlan::take(const Entry& entry) const noexcept {
  const char* step = stepOf(entry.mount->kind);
  if (entry.mount->base.empty()) {
    return takeTree(api_, AT_FDCWD, entry.source, entry.flags, step);
  }
  auto folder = openBeneath(entry.mount->base.c_str(), entry.source, step);
  if (!folder) {
    return folder.failure();
  }
  auto tree = takeTree(api_, folder.value().get(), "", entry.flags, step);
  if (!tree) {
    const Failure& failure = tree.failure();
    return Failure::of(failure.step, failure.call, entry.source, failure.error);
  }
  return tree;
}

Result<Done> MountPlan::takeAsStarter() noexcept {
  // The classic API can bind only mounts of the child's own mount namespace.
  if (api_ == MountApi::classic || !spec_.namespaces.mount) {
    return Done{};
  }
  if (!spec_.root.empty() && spec_.overlayUpper.empty() && !spec_.overlayBytes) {
    auto tree = takeTree(api_, AT_FDCWD, spec_.root.c_str(), rootFlags(spec_), "bind root");
    if (!tree) {
      return tree.failure().error == EPERM ? Result<Done>(Done{}) : tree.failure();
    }
    rootTree_ = std::move(tree).value();
  }
  for (Entry& entry : entries_) {
    if (entry.source == nullptr) {
      continue;
    }
    auto tree = take(entry);
    if (!tree) {
      return tree.failure().error == EPERM ? Result<Done>(Done{}) : tree.failure();
    }
    entry.tree = std::move(tree).value();
  }
  return Done{};
}

Result<Done> MountPlan::mapIds(int userNamespace) noexcept {
  if (spec_.idMappedRoot) {
    if (auto done = mapTreeIds(rootTree_, userNamespace, "bind root", spec_.root.c_str()); !done) {
      return done;
    }
  }
  for (const Entry& entry : entries_) {
    if (!entry.mount->idMapped) {
      continue;
    }
    if (auto done = mapTreeIds(entry.tree, userNamespace, stepOf(entry.mount->kind), entry.source); !done) {
      return done;
    }
  }
  return Done{};
}

Result<Done> MountPlan::takeAsChild() noexcept {
  if (mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
    return Failure::of("cut mount propagation", "mount", "/");
  }
  for (Entry& entry : entries_) {
    if (entry.mount->overlay) {
      // Overlays need folders of the child's own mount namespace, and a tree that the starter took belongs to the
      // starter's.
      entry.folder.reset(open(entry.source, O_PATH | O_DIRECTORY | O_CLOEXEC));
    }
    if (entry.source == nullptr || entry.tree.fd) {
      continue;
    }
    auto tree = take(entry);
    if (!tree) {
      return tree.failure();
    }
    entry.tree = std::move(tree).value();
  }
  const char* root = spec_.root.empty() ? "/" : spec_.root.c_str();
  if (!spec_.overlayUpper.empty()) {
    if (auto done = overlayRoot(); !done) {
      return done;
    }
  } else if (!spec_.root.empty() && !spec_.overlayBytes) {
    if (!rootTree_.fd) {
      auto tree = takeTree(api_, AT_FDCWD, root, rootFlags(spec_), "bind root");
      if (!tree) {
        return tree.failure();
      }
      rootTree_ = std::move(tree).value();
    }
    // pivot_root needs a mount point, so the new root is mounted over its own folder.
    const Fd place(open(root, O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!place) {
      return Failure::of("bind root", "open", root);
    }
    if (auto done = placeTree(rootTree_, place.get(), rootFlags(spec_), "bind root", root); !done) {
      return done;
    }
  }
  root_ = rootTree_.detached ? std::move(rootTree_.fd) : Fd(open(root, O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!root_) {
    return Failure::of("bind root", "open", root);
  }
  return Done{};
}

// Leaves the working folder at the new root; the program's working folder is entered later.
Result<Done> MountPlan::overlayRoot() const noexcept {
  const char* root = spec_.root.c_str();
  const auto folder = [](const char* path) noexcept { return Fd(open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)); };
  const Fd lower = folder(root);
  const Fd upper = folder(spec_.overlayUpper.c_str());
  const Fd work = folder(spec_.overlayWork.c_str());
  if (!lower || !upper || !work) {
    return Failure::of("mount overlay", "open", root);
  }
  return mountOverlayOver(lower.get(), upper.get(), work.get(), lower.get(), root);
}

// Must come first, because a volume may hide these paths.
Result<Done> MountPlan::takeImagePaths() noexcept {
  for (Entry& entry : entries_) {
    if (entry.mount->kind != Mount::Kind::image) {
      continue;
    }
    const char* step = stepOf(entry.mount->kind);
    const auto source = openInRoot(root_.get(), entry.mount->target.c_str(), step);
    auto tree = source ? takeTree(api_, source.value().get(), "", entry.flags, step) : Result<Tree>(source.failure());
    if (!tree) {
      return tree.failure();
    }
    entry.tree = std::move(tree).value();
  }
  return Done{};
}

Result<Fd> MountPlan::openTarget(const Entry& entry) const noexcept {
  const Mount& mount = *entry.mount;
  if (!mount.makesPoint) {
    return openInRoot(root_.get(), mount.target.c_str(), stepOf(mount.kind));
  }
  struct stat source;
  const bool isFile = mount.kind == Mount::Kind::secret ||
                      (entry.tree.fd && fstat(entry.tree.fd.get(), &source) == 0 && !S_ISDIR(source.st_mode));
  return openMountPoint(root_.get(), mount.target.c_str(), !isFile);
}

Result<Done> MountPlan::place(Entry& entry, int target) noexcept {
  const Mount& mount = *entry.mount;
  const char* step = stepOf(mount.kind);
  Tree tree = std::move(entry.tree);
  auto done = placeTree(tree, target, entry.flags, step, mount.target.c_str());
  if (!done || !(mount.sealed || mount.kind == Mount::Kind::image)) {
    return done;
  }
  auto top = tree.detached ? Result<Fd>(std::move(tree.fd)) : openInRoot(root_.get(), mount.target.c_str(), step);
  if (!top) {
    return top.failure();
  }
  entry.toSeal = std::move(top).value();
  return Done{};
}

// The file is on a ramfs, which the kernel never writes to swap. For a moment, that covers a folder of the old root.
Result<Done> MountPlan::mountSecret(Entry& entry, int target) noexcept {
  constexpr const char* folder = "/sys";
  constexpr const char* file = "/sys/secret";
  const char* step = stepOf(entry.mount->kind);
  if (mount("ramfs", folder, "ramfs", MS_NOSUID | MS_NODEV, "mode=700") != 0) {
    return Failure::of(step, "mount", entry.mount->target.c_str());
  }
  if (auto done = writeSecret(file, *entry.mount); !done) {
    return done;
  }
  auto tree = takeTree(api_, AT_FDCWD, file, entry.flags, step);
  if (!tree) {
    return tree.failure();
  }
  entry.tree = std::move(tree).value();
  if (auto done = place(entry, target); !done) {
    return done;
  }
  return umount2(folder, MNT_DETACH) == 0 ? Result<Done>(Done{}) : Failure::of(step, "umount2", folder);
}

Result<Done> MountPlan::sealAll() noexcept {
  for (Entry& entry : entries_) {
    const Fd top = std::move(entry.toSeal);
    if (auto done = top ? sealMount(api_, top.get(), entry.mount->target.c_str()) : Result<Done>(Done{}); !done) {
      return done;
    }
  }
  return spec_.sealedRoot ? sealMount(api_, root_.get(), "/") : Result<Done>(Done{});
}

Result<Done> MountPlan::mountOne(Entry& entry) noexcept {
  const Mount& mount = *entry.mount;
  const char* step = stepOf(mount.kind);
  if (mount.kind == Mount::Kind::folder) {
    return makeFolderInRoot(root_.get(), mount);
  }
  if (mount.kind == Mount::Kind::file) {
    return makeFileInRoot(root_.get(), mount);
  }
  auto target = openTarget(entry);
  if (!target) {
    return target.failure();
  }
  if (mount.kind == Mount::Kind::secret) {
    return mountSecret(entry, target.value().get());
  }
  if (mount.kind == Mount::Kind::copy) {
    if (mount.overlay) {
      const Fd folder = std::move(entry.folder);
      if (folder && mountOverlayWithin(folder.get(), target.value().get(), mount.target.c_str())) {
        entry.tree.fd.reset();
        return Done{};
      }
    }
    auto done = copyTree(entry.tree.fd.get(), target.value().get(), mount);
    entry.tree.fd.reset();
    return done;
  }
  // If that is impossible, the host's /sys is bound as in the strict mode.
  if (mount.kind == Mount::Kind::sys && spec_.overlayBytes && fchdir(target.value().get()) == 0 && mountOwnSys()) {
    entry.tree.fd.reset();
    return mountOwnCgroups(root_.get(), mount.target.c_str(), hierarchies_);
  }
  if (entry.tree.fd) {
    auto done = place(entry, target.value().get());
    if (!done || mount.kind != Mount::Kind::proc || mount.unmasked) {
      return done;
    }
    return maskProc(api_, root_.get(), mount.target.c_str());
  }
  // Mounts over "." need neither a path nor /proc.
  if (fchdir(target.value().get()) != 0) {
    return Failure::of(step, "fchdir", mount.target.c_str());
  }
  switch (mount.kind) {
  case Mount::Kind::tmpfs:
    if (::mount("tmpfs", ".", "tmpfs", tmpfsFlags(mount), entry.options.c_str()) != 0) {
      return Failure::of(step, "mount", mount.target.c_str());
    }
    return Done{};
  case Mount::Kind::proc:
    if (::mount("proc", ".", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr) != 0) {
      return Failure::of(step, "mount", mount.target.c_str());
    }
    if (spec_.overlayBytes && spec_.namespaces.net) {
      if (auto done = allowAllPorts(root_.get(), mount.target.c_str(), pingGroups_.c_str()); !done) {
        return done;
      }
    }
    return mount.unmasked ? Result<Done>(Done{}) : maskProc(api_, root_.get(), mount.target.c_str());
  case Mount::Kind::pts:
    return mountTerminals(mount.target.c_str());
  case Mount::Kind::dev:
    return fillDev(api_, root_.get(), mount.target.c_str(), spec_.overlayBytes.has_value());
  case Mount::Kind::bind:
  case Mount::Kind::sys:
  case Mount::Kind::image:
  case Mount::Kind::secret:
  case Mount::Kind::folder:
  case Mount::Kind::file:
  case Mount::Kind::copy:
    break; // mounted above
  }
  return Done{};
}

Result<Done> MountPlan::mountAll() noexcept {
  if (auto done = takeImagePaths(); !done) {
    return done;
  }
  for (Entry& entry : entries_) {
    if (auto done = mountOne(entry); !done) {
      return done;
    }
  }
  return sealAll();
}

Result<Done> MountPlan::enterRoot() noexcept {
  if (spec_.root.empty()) {
    root_.reset();
    return Done{};
  }
  const char* root = spec_.root.c_str();
  if (fchdir(root_.get()) != 0) {
    return Failure::of("enter root", "fchdir", root);
  }
  // The old and the new root may be the same folder. The old root is then mounted on top and gets detached
  // (pivot_root(2), NOTES).
  if (syscall(SYS_pivot_root, ".", ".") != 0) {
    return Failure::of("enter root", "pivot_root", root);
  }
  if (umount2(".", MNT_DETACH) != 0) {
    return Failure::of("detach old root", "umount2", "/");
  }
  if (chdir("/") != 0) {
    return Failure::of("enter root", "chdir", "/");
  }
  root_.reset();
  return Done{};
}

} // namespace stellwerk
