#include "knot/present_cgroups.hpp"

#include <algorithm>
#include <optional>

namespace stellwerk::knot {
namespace {

// Removes the text up to the next separator, and returns it.
std::string_view takeUpTo(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

// The kernel writes a space or a backslash as three octal digits.
std::string unescapedMountPath(std::string_view path) {
  std::string plain;
  for (std::size_t at = 0; at < path.size(); at++) {
    if (path[at] == '\\' && at + 3 < path.size()) {
      plain += static_cast<char>((path[at + 1] - '0') * 64 + (path[at + 2] - '0') * 8 + (path[at + 3] - '0'));
      at += 3;
    } else {
      plain += path[at];
    }
  }
  return plain;
}

// The part of `path` after `folder`, which is empty or begins with a slash.
std::optional<std::string_view> pathBelow(std::string_view folder, std::string_view path) {
  if (folder == "/") {
    return path == "/" ? "" : path;
  }
  const bool isBelow = path.starts_with(folder) && (path.size() == folder.size() || path[folder.size()] == '/');
  return isBelow ? std::optional(path.substr(folder.size())) : std::nullopt;
}

// The options of a mount of version 1 name its controllers. The hierarchy of version 2 is listed without any.
std::optional<std::string_view> membershipIn(std::string_view memberships, bool isUnified, std::string_view options) {
  const std::string mounted = "," + std::string(options) + ",";
  while (!memberships.empty()) {
    std::string_view line = takeUpTo(memberships, '\n');
    takeUpTo(line, ':');
    std::string_view controllers = takeUpTo(line, ':');
    const std::string first(takeUpTo(controllers, ','));
    if (isUnified ? first.empty() : mounted.find("," + first + ",") != std::string::npos) {
      return line;
    }
  }
  return std::nullopt;
}

} // namespace

std::vector<std::string> presentCgroups(std::vector<std::string> planned, std::string_view mountinfo,
                                        std::string_view memberships) {
  while (!mountinfo.empty()) {
    std::string_view line = takeUpTo(mountinfo, '\n');
    const std::size_t separator = line.find(" - cgroup");
    if (separator == std::string_view::npos) {
      continue;
    }
    std::string_view filesystem = line.substr(separator + 3);
    const bool isUnified = takeUpTo(filesystem, ' ') == "cgroup2";
    takeUpTo(filesystem, ' ');
    for (int field = 0; field < 3; field++) {
      takeUpTo(line, ' ');
    }
    const std::string root = unescapedMountPath(takeUpTo(line, ' '));
    const std::string point = unescapedMountPath(takeUpTo(line, ' '));
    const auto membership = membershipIn(memberships, isUnified, filesystem);
    // A cgroup outside the reader's cgroup namespace begins with "/..".
    const auto inside = membership && !pathBelow("/..", *membership) ? pathBelow(root, *membership) : std::nullopt;
    for (std::string& folder : planned) {
      if (inside && pathBelow(point, folder)) {
        folder = point + std::string(*inside);
      }
    }
  }
  return planned;
}

} // namespace stellwerk::knot
