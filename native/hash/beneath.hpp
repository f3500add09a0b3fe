// Opens files and folders below a folder without leaving it and without following symbolic links on the way.
#pragma once

#include "base/fd.hpp"
#include "base/failure.hpp"

#include <string>

namespace stellwerk {

// Opens the folder `below`, from which other files are then opened. `below` is relative; empty means `root` itself.
// Follows symbolic links on the way as long as they stay within `root`, because projects may contain such links.
Result<Fd> openFolderWithin(const std::string& root, const std::string& below, const char* step);

// openat2(2) with RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS. Returns -1 and sets errno on failure. If the kernel lacks
// openat2 or a filter refuses it, falls back to openat with O_NOFOLLOW, which checks the last name only.
int openBeneathFolder(int folder, const char* path, int flags) noexcept;

} // namespace stellwerk
