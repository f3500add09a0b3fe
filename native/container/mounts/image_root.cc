#include "container/mounts/image_root.hpp"

#include "container/mounts/folder_names.hpp"
#include "container/isolation/identity.hpp"
#include "container/mounts/tree.hpp"

#include <cstdio>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

namespace stellwerk {
namespace {

constexpr const char* kImageStep = "mount image";
constexpr const char* kOwnersStep = "set owners of image";
constexpr unsigned long kImageFlags = MS_NOSUID | MS_NODEV;
// With metacopy, chown and chmod copy no content. Entry points often change the owner of large folders.
constexpr const char* kImageOptions = "lowerdir=lower,upperdir=upper,workdir=work,index=off,metacopy=on";
constexpr int kDeepestInImage = 200;

// Prepared before the fork.
struct ImageTask {
  const Spec& spec;
  Fd userNamespace;
  Fd mountNamespace;
  std::string tmpfsOptions;
};

// Nothing else uses the overlay yet, so no entry can change between the calls.
Result<Done> changeOwners(int folder, const Spec& spec, int depth) noexcept {
  return forEachName(folder, kOwnersStep, [&](const char* name) noexcept -> Result<Done> {
    struct stat status;
    if (fstatat(folder, name, &status, AT_SYMLINK_NOFOLLOW) != 0) {
      return Failure::of(kOwnersStep, "fstatat", name);
    }
    const uid_t uid = outsideId(spec.uidMap, status.st_uid);
    if (fchownat(folder, name, uid, outsideId(spec.gidMap, status.st_gid), AT_SYMLINK_NOFOLLOW) != 0) {
      return Failure::of(kOwnersStep, "fchownat", name);
    }
    if (!S_ISDIR(status.st_mode)) {
      return Done{};
    }
    const Fd below(openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (!below || depth == kDeepestInImage) {
      return Failure::of(kOwnersStep, "openat", name, below ? ELOOP : errno);
    }
    return changeOwners(below.get(), spec, depth + 1);
  });
}

// Mounts the tmpfs over the image, and makes it the working folder.
Result<Done> prepareFolders(const ImageTask& task) noexcept {
  const char* root = task.spec.root.c_str();
  if (mount("tmpfs", root, "tmpfs", kImageFlags, task.tmpfsOptions.c_str()) != 0 || chdir(root) != 0) {
    return Failure::of(kImageStep, "mount tmpfs", root);
  }
  for (const char* name : {"lower", "upper", "work"}) {
    if (mkdir(name, 0700) != 0) {
      return Failure::of(kImageStep, "mkdir", name);
    }
  }
  // `/` has the attributes of the upper folder. The image's own folder may therefore be closed to the host's users.
  if (chown("upper", outsideId(task.spec.uidMap, 0), outsideId(task.spec.gidMap, 0)) != 0 || chmod("upper", 0755) != 0) {
    return Failure::of(kImageStep, "chown", "upper");
  }
  return Done{};
}

Result<Done> mountOver(const char* root, const Tree& image) noexcept {
  const Fd lower(open("lower", O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!lower) {
    return Failure::of(kImageStep, "open", "lower");
  }
  if (auto done = placeTree(image, lower.get(), {.readonly = true, .exec = true}, kImageStep, root); !done) {
    return done;
  }
  if (mount("overlay", root, "overlay", kImageFlags, kImageOptions) != 0) {
    return Failure::of(kImageStep, "mount overlay", root);
  }
  return Done{};
}

Result<ImageOwners> mountInChild(const ImageTask& task) noexcept {
  const char* root = task.spec.root.c_str();
  if (setns(task.mountNamespace.get(), CLONE_NEWNS) != 0) {
    return Failure::of(kImageStep, "setns", root);
  }
  if (mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
    return Failure::of("cut mount propagation", "mount", "/");
  }
  // Both are taken before the tmpfs hides the image.
  const auto take = [root]() noexcept {
    return takeTree(availableMountApi(), AT_FDCWD, root, {.readonly = true, .exec = true}, kImageStep);
  };
  const auto mapped = take();
  const auto plain = take();
  if (!mapped || !plain) {
    return mapped ? plain.failure() : mapped.failure();
  }
  if (auto done = prepareFolders(task); !done) {
    return done.failure();
  }
  // Linux maps the ids of mounts since 5.12, but overlays accept such a mount only since 5.19.
  if (mapTreeIds(mapped.value(), task.userNamespace.get(), kImageStep, root)) {
    if (mountOver(root, mapped.value())) {
      return ImageOwners::mapped;
    }
    umount2("lower", MNT_DETACH);
  }
  if (auto done = mountOver(root, plain.value()); !done) {
    return done.failure();
  }
  const Fd top(open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!top) {
    return Failure::of(kOwnersStep, "open", root);
  }
  if (auto done = changeOwners(top.get(), task.spec, 0); !done) {
    return done.failure();
  }
  return ImageOwners::changed;
}

struct ImageReport {
  bool failed = false;
  ImageOwners owners = ImageOwners::mapped;
  Failure failure;
};

} // namespace

Result<ImageOwners> mountImageRoot(pid_t child, const Spec& spec) {
  const std::string spaces = "/proc/" + std::to_string(child) + "/ns/";
  const ImageTask task = {.spec = spec,
                          .userNamespace = Fd(open((spaces + "user").c_str(), O_RDONLY | O_CLOEXEC)),
                          .mountNamespace = Fd(open((spaces + "mnt").c_str(), O_RDONLY | O_CLOEXEC)),
                          .tmpfsOptions = "mode=700,size=" + std::to_string(spec.overlayBytes.value_or(0))};
  if (!task.userNamespace || !task.mountNamespace) {
    return Failure::of(kImageStep, "open", spaces.c_str());
  }
  int pipe[2];
  if (pipe2(pipe, O_CLOEXEC) != 0) {
    return Failure::of(kImageStep, "pipe2");
  }
  const Fd reading(pipe[0]);
  Fd writing(pipe[1]);
  // A process of its own, because setns(2) would also change the root of the starter.
  const auto mounter = static_cast<pid_t>(syscall(SYS_clone, SIGCHLD, nullptr, nullptr, nullptr, nullptr));
  if (mounter == 0) {
    const auto owners = mountInChild(task);
    const ImageReport report = owners ? ImageReport{.failed = false, .owners = owners.value(), .failure = {}}
                                      : ImageReport{.failed = true, .owners = {}, .failure = owners.failure()};
    _exit(write(writing.get(), &report, sizeof report) == sizeof report ? 0 : 1);
  }
  if (mounter < 0) {
    return Failure::of(kImageStep, "clone");
  }
  writing.reset();
  int status = 0;
  while (waitpid(mounter, &status, 0) < 0 && errno == EINTR) {
  }
  ImageReport report;
  if (status != 0 || read(reading.get(), &report, sizeof report) != sizeof report) {
    return Failure::of(kImageStep, "read", "the mounting process died", ECHILD);
  }
  return report.failed ? Result<ImageOwners>(report.failure) : Result<ImageOwners>(report.owners);
}

} // namespace stellwerk
