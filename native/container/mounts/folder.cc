#include "container/mounts/folder.hpp"

#include "base/fd.hpp"

#include <fcntl.h>
#include <string_view>
#include <sys/stat.h>

namespace stellwerk {
namespace {

constexpr const char* kFolderStep = "make folder";
constexpr int kOpenFolder = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

} // namespace

Result<Done> makeFolderBeneath(const std::string& base, const std::string& path, const FolderOwner& owner) {
  Fd at(open(base.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!at) {
    return Failure::of(kFolderStep, "open", base.c_str());
  }
  bool made = false;
  for (std::size_t from = base.size(); from < path.size();) {
    const std::size_t end = std::min(path.find('/', from), path.size());
    const std::string name = path.substr(from, end - from);
    from = end + 1;
    if (name.empty() || name == ".") {
      continue;
    }
    if (name == "..") {
      return Failure::of(kFolderStep, "open", path.c_str(), EXDEV);
    }
    made = mkdirat(at.get(), name.c_str(), 0755) == 0;
    if (!made && errno != EEXIST) {
      return Failure::of(kFolderStep, "mkdir", path.c_str());
    }
    Fd next(openat(at.get(), name.c_str(), kOpenFolder));
    if (!next) {
      // With O_NOFOLLOW, ENOTDIR means a symbolic link or a file.
      return Failure::of(kFolderStep, "open", path.substr(0, end).c_str());
    }
    if (made && fchmod(next.get(), 0755) != 0) {
      return Failure::of(kFolderStep, "chmod", path.c_str());
    }
    at = std::move(next);
  }
  // Uses the descriptor, because another file may have taken the name.
  if (made && (fchown(at.get(), owner.uid, owner.gid) != 0 || fchmod(at.get(), owner.mode) != 0)) {
    return Failure::of(kFolderStep, "chown", path.c_str());
  }
  return Done{};
}

} // namespace stellwerk
