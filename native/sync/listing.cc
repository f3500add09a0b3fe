#include "sync/listing.hpp"

#include <algorithm>
#include <charconv>
#include <climits>
#include <dirent.h>
#include <fcntl.h>
#include <memory>
#include <string_view>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

namespace stellwerk {
namespace {

constexpr const char* kListStep = "list files";

struct CloseFolder {
  void operator()(DIR* folder) const noexcept { closedir(folder); }
};

template <class Number> void appendNumber(std::string& text, Number number, char after) {
  char digits[24];
  text.append(digits, std::to_chars(digits, digits + sizeof digits, number).ptr);
  text += after;
}

void appendEntry(Listing& listing, const struct stat& stats, std::string_view path, std::string_view target) {
  const std::int64_t changeNs = stats.st_ctim.tv_sec * 1'000'000'000 + stats.st_ctim.tv_nsec;
  std::string& text = listing.entries;
  appendNumber(text, stats.st_mode, ' ');
  appendNumber(text, stats.st_uid, ' ');
  appendNumber(text, stats.st_gid, ' ');
  appendNumber(text, stats.st_mtim.tv_sec, ' ');
  appendNumber(text, stats.st_size, ' ');
  appendNumber(text, stats.st_ino, ' ');
  appendNumber(text, changeNs, '\0');
  text.append(path) += '\0';
  text.append(target) += '\0';
  listing.lastChangeMs = std::max(listing.lastChangeMs, changeNs / 1'000'000);
}

// PATH_MAX limits the depth of the recursion.
Result<Done> listBelow(const std::string& root, const std::string& below, Listing& listing) {
  const std::string place = root + below;
  const std::unique_ptr<DIR, CloseFolder> folder(opendir(place.c_str()));
  if (!folder) {
    return Failure::of(kListStep, "opendir", place.c_str());
  }
  std::vector<std::string> names;
  for (errno = 0; const dirent* entry = readdir(folder.get()); errno = 0) {
    if (const std::string_view name = entry->d_name; name != "." && name != "..") {
      names.emplace_back(name);
    }
  }
  if (errno != 0) {
    return Failure::of(kListStep, "readdir", place.c_str());
  }
  std::sort(names.begin(), names.end());
  for (const std::string& name : names) {
    const std::string path = below + "/" + name;
    struct stat stats;
    if (fstatat(dirfd(folder.get()), name.c_str(), &stats, AT_SYMLINK_NOFOLLOW) != 0) {
      return Failure::of(kListStep, "fstatat", (root + path).c_str());
    }
    std::string target;
    if (S_ISLNK(stats.st_mode)) {
      target.resize(PATH_MAX);
      const ssize_t length = readlinkat(dirfd(folder.get()), name.c_str(), target.data(), target.size());
      if (length < 0) {
        return Failure::of(kListStep, "readlinkat", (root + path).c_str());
      }
      target.resize(static_cast<std::size_t>(length));
    }
    appendEntry(listing, stats, path, target);
    if (S_ISDIR(stats.st_mode)) {
      if (auto done = listBelow(root, path, listing); !done) {
        return done;
      }
    }
  }
  return Done{};
}

} // namespace

Result<Listing> listTree(const std::string& root) {
  struct stat stats;
  if (stat(root.c_str(), &stats) != 0) {
    return Failure::of(kListStep, "stat", root.c_str());
  }
  Listing listing;
  appendEntry(listing, stats, "/", "");
  if (auto done = listBelow(root, "", listing); !done) {
    return done.failure();
  }
  return listing;
}

} // namespace stellwerk
