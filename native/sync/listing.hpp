// Lists a folder tree with everything that tells whether an entry has changed.
#pragma once

#include "base/failure.hpp"

#include <cstdint>
#include <string>

namespace stellwerk {

struct Listing {
  // Three fields per entry, each followed by NUL: "MODE UID GID MTIME SIZE INODE CTIME_NS" in decimal, the path with a
  // leading slash, and the target of a symbolic link. Parents come first, and siblings are ordered by their bytes.
  std::string entries;
  std::int64_t lastChangeMs = 0;
};

Result<Listing> listTree(const std::string& root);

} // namespace stellwerk
