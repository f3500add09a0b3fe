// Creates the small files of an archive.
#pragma once

#include "sync/entries.hpp"

#include <span>

namespace stellwerk {

// `contents` has the bytes of all files in their order. It replaces nothing, follows no symbolic link and never leaves
// `root`. Returns the number of files whose owner has no id in the user namespace.
Result<std::size_t> createFiles(int root, std::span<const ImageEntry> files, std::span<const std::uint8_t> contents,
                                bool keepsOwners);

} // namespace stellwerk
