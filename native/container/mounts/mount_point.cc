#include "container/mounts/mount_point.hpp"

#include "container/mounts/path.hpp"

#include <climits>
#include <cstring>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>

namespace stellwerk {
namespace {

constexpr const char* kPointStep = "make mount point";
// The limit of Linux, path_resolution(7).
constexpr int kMostLinksToPoint = 40;

// Replaces the name between `begin` and `end` of `path`, a symbolic link in `parent`, by its target.
bool insertLink(int parent, char (&path)[PATH_MAX], std::size_t begin, std::size_t end, const char* name) noexcept {
  char link[PATH_MAX];
  const ssize_t got = readlinkat(parent, name, link, sizeof link);
  if (got <= 0) {
    return errno == EINVAL; // not a link: another container has just created the entry
  }
  const auto length = static_cast<std::size_t>(got);
  const std::size_t at = link[0] == '/' ? 0 : begin;
  const std::size_t rest = strlen(path + end) + 1;
  if (at + length + rest > sizeof path) {
    errno = ENAMETOOLONG;
    return false;
  }
  memmove(path + at + length, path + end, rest);
  memcpy(path + at, link, length);
  return true;
}

// Creates the missing names of `path`. An empty result means that a link has changed `path`.
Result<Fd> createMissing(int root, char (&path)[PATH_MAX], bool isFolder, const char* subject) noexcept {
  auto at = openInRoot(root, "/", kPointStep);
  for (std::size_t begin = strspn(path, "/"); at && path[begin] != '\0';) {
    const std::size_t end = begin + strcspn(path + begin, "/");
    const std::size_t next = end + strspn(path + end, "/");
    char prefix[PATH_MAX];
    memcpy(prefix, path, end);
    prefix[end] = '\0';
    auto found = openInRoot(root, prefix, kPointStep);
    if (!found && found.failure().error == ENOENT) {
      const int parent = at.value().get();
      const char* name = prefix + begin;
      // Neither call follows a link.
      const int made = isFolder || path[next] != '\0' ? mkdirat(parent, name, 0755) : mknodat(parent, name, S_IFREG | 0644, 0);
      if (made != 0) {
        return errno == EEXIST && insertLink(parent, path, begin, end, name) ? Result<Fd>(Fd())
                                                                             : Failure::of(kPointStep, "create", subject);
      }
      found = openInRoot(root, prefix, kPointStep);
    }
    at = std::move(found);
    begin = next;
  }
  return at;
}

bool isReservedPoint(int root, int point) noexcept {
  struct stat top;
  struct stat own;
  struct statfs system;
  if (fstat(root, &top) != 0 || fstat(point, &own) != 0 || fstatfs(point, &system) != 0) {
    return true;
  }
  return (top.st_dev == own.st_dev && top.st_ino == own.st_ino) || system.f_type == PROC_SUPER_MAGIC ||
         system.f_type == SYSFS_MAGIC || system.f_type == DEVPTS_SUPER_MAGIC;
}

} // namespace

Result<Fd> openMountPoint(int root, const char* path, bool isFolder) noexcept {
  char current[PATH_MAX];
  if (strlen(path) >= sizeof current) {
    return Failure::of(kPointStep, "path", path, ENAMETOOLONG);
  }
  strcpy(current, path);
  for (int links = 0; links <= kMostLinksToPoint; links++) {
    auto point = createMissing(root, current, isFolder, path);
    if (!point) {
      return point;
    }
    if (point.value()) {
      return isReservedPoint(root, point.value().get()) ? Failure::of(kPointStep, "symbolic link", path, EPERM)
                                                        : std::move(point);
    }
  }
  return Failure::of(kPointStep, "symbolic link", path, ELOOP);
}

} // namespace stellwerk
