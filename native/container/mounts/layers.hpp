// Layers of a root file system. Each is the upper folder of an overlay mount, with whiteouts and opaque folders as in
// overlayfs.rst. mergeLayers turns a stack of layers into a plain tree whose files are hard links to those of the
// layers.
#pragma once

#include "base/failure.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace stellwerk {

struct TreeSize {
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0; // disk space that the files use
  // Hash of path, mode, owner, size and modification time of all entries. It changes when a file is written.
  std::uint64_t fingerprint = 0;
};

// Fills the empty folder `target` with the merged content of the layers, uppermost first. Copies a file if it cannot be
// linked (another file system, too many links); the copy shares its blocks if possible.
Result<Done> mergeLayers(const std::vector<std::string>& layers, const std::string& target);

// Measures everything below a folder. Files with several names count once for each name.
Result<TreeSize> measureTree(const std::string& folder);

} // namespace stellwerk
