#include "sync/new_files.hpp"

#include "container/kernel.hpp"

#include <fcntl.h>
#include <sys/stat.h>

namespace stellwerk {
namespace {

constexpr const char* kUnpackStep = "unpack a file";

// False: the owner is lost. Each change of an attribute is slow in an overlay, so it makes only the necessary ones.
Result<bool> createFile(int root, const ImageEntry& entry, std::span<const std::uint8_t> content, bool keepsOwners) {
  const char* path = entry.path.c_str();
  const Fd file(kernel::openat2(root, path,
                                {.flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                                 .mode = entry.mode & 0755u,
                                 .resolve = kernel::kResolveBeneath | kernel::kResolveNoSymlinks}));
  if (!file) {
    return Failure::of(kUnpackStep, "openat2", path);
  }
  while (!content.empty()) {
    const ssize_t written = write(file.get(), content.data(), content.size());
    if (written < 0) {
      return Failure::of(kUnpackStep, "write", path);
    }
    content = content.subspan(static_cast<std::size_t>(written));
  }
  struct stat stats;
  if (fstat(file.get(), &stats) != 0) {
    return Failure::of(kUnpackStep, "fstat", path);
  }
  const bool hasOwner = !keepsOwners || (stats.st_uid == entry.uid && stats.st_gid == entry.gid) ||
                        fchown(file.get(), entry.uid, entry.gid) == 0;
  // EINVAL means that the id is not mapped (user_namespaces(7)).
  if (!hasOwner && errno != EINVAL) {
    return Failure::of(kUnpackStep, "fchown", path);
  }
  // Must follow the change of owner, which clears set-id bits.
  if ((stats.st_mode & 07777) != entry.mode && fchmod(file.get(), entry.mode) != 0) {
    return Failure::of(kUnpackStep, "fchmod", path);
  }
  const timespec times[] = {{entry.mtime, 0}, {entry.mtime, 0}};
  if (futimens(file.get(), times) != 0) {
    return Failure::of(kUnpackStep, "futimens", path);
  }
  return hasOwner;
}

} // namespace

Result<std::size_t> createFiles(int root, std::span<const ImageEntry> files, std::span<const std::uint8_t> contents,
                                bool keepsOwners) {
  std::size_t lostOwners = 0;
  for (const ImageEntry& entry : files) {
    const auto size = static_cast<std::size_t>(entry.size);
    if (size > contents.size()) {
      return Failure::of(kUnpackStep, "", entry.path.c_str(), ERANGE);
    }
    const auto hasOwner = createFile(root, entry, contents.first(size), keepsOwners);
    if (!hasOwner) {
      return hasOwner.failure();
    }
    lostOwners += hasOwner.value() ? 0u : 1u;
    contents = contents.subspan(size);
  }
  return lostOwners;
}

} // namespace stellwerk
