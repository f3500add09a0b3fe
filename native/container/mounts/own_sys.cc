#include "container/mounts/own_sys.hpp"

#include "base/fd.hpp"
#include "container/mounts/path.hpp"

#include <algorithm>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

namespace stellwerk {
namespace {

constexpr const char* kSysStep = "mount sys";
constexpr unsigned long kSysFlags = MS_NOSUID | MS_NODEV | MS_NOEXEC;

// Programs expect a name for each controller of a joint hierarchy.
Result<Done> linkControllers(const std::string& hierarchy) noexcept {
  for (std::size_t begin = 0; hierarchy.find(',') != std::string::npos && begin < hierarchy.size();) {
    const std::size_t end = std::min(hierarchy.find(',', begin), hierarchy.size());
    char name[64] = {};
    hierarchy.copy(name, std::min(end - begin, sizeof name - 1), begin);
    if (symlink(hierarchy.c_str(), name) != 0) {
      return Failure::of(kSysStep, "symlink", name);
    }
    begin = end + 1;
  }
  return Done{};
}

} // namespace

std::vector<std::string> hierarchiesIn(std::string_view text) {
  std::vector<std::string> found;
  while (!text.empty()) {
    // ID:CONTROLLERS:PATH (cgroups(7)). A hierarchy that only has a name has no limits.
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::string_view rest = line.substr(line.find(':') + 1);
    const std::string_view controllers = rest.substr(0, rest.find(':'));
    if (!controllers.empty() && controllers.find('=') == std::string_view::npos) {
      found.emplace_back(controllers);
    }
  }
  return found;
}

std::vector<std::string> ownHierarchies() {
  const Fd file(open("/proc/self/cgroup", O_RDONLY | O_CLOEXEC));
  std::string text;
  char block[4096];
  for (ssize_t got = 0; file && (got = read(file.get(), block, sizeof block)) > 0;) {
    text.append(block, static_cast<std::size_t>(got));
  }
  return hierarchiesIn(text);
}

Result<Done> mountOwnSys() noexcept {
  if (mount("sysfs", ".", "sysfs", kSysFlags | MS_RDONLY, nullptr) != 0) {
    return Failure::of(kSysStep, "mount", "sysfs");
  }
  return Done{};
}

Result<Done> mountOwnCgroups(int root, const char* target, const std::vector<std::string>& hierarchies) noexcept {
  auto sys = openInRoot(root, target, kSysStep);
  if (!sys) {
    return sys.failure();
  }
  constexpr const char* folder = "fs/cgroup";
  if (fchdir(sys.value().get()) != 0) {
    return Failure::of(kSysStep, "fchdir", target);
  }
  if (hierarchies.empty()) {
    if (mount("cgroup2", folder, "cgroup2", kSysFlags | MS_RDONLY, nullptr) != 0) {
      return Failure::of(kSysStep, "mount", "cgroup2");
    }
    return Done{};
  }
  if (mount("tmpfs", folder, "tmpfs", kSysFlags, "mode=755,size=64k") != 0 || chdir(folder) != 0) {
    return Failure::of(kSysStep, "mount", folder);
  }
  for (const std::string& hierarchy : hierarchies) {
    const char* name = hierarchy.c_str();
    if (mkdir(name, 0755) != 0 || mount("cgroup", name, "cgroup", kSysFlags | MS_RDONLY, name) != 0) {
      return Failure::of(kSysStep, "mount", name);
    }
    if (auto done = linkControllers(hierarchy); !done) {
      return done;
    }
  }
  if (mount(nullptr, ".", nullptr, MS_REMOUNT | MS_BIND | MS_RDONLY | kSysFlags, nullptr) != 0) {
    return Failure::of(kSysStep, "remount", folder);
  }
  return Done{};
}

} // namespace stellwerk
