// Creates folders, files and copies in a new root before the program starts. Everything here is async-signal-safe.
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"

namespace stellwerk {

// Mount::Kind::folder. `root` is a descriptor of the future `/`.
Result<Done> makeFolderInRoot(int root, const Mount& mount) noexcept;

// Mount::Kind::file.
Result<Done> makeFileInRoot(int root, const Mount& mount) noexcept;

// Mount::Kind::secret: creates the file under another path, from which the caller mounts it.
Result<Done> writeSecret(const char* path, const Mount& mount) noexcept;

// Mount::Kind::copy: copies the content of the folder `from` into the folder `to`, which gets the mode, owner and times
// of `from`.
Result<Done> copyTree(int from, int to, const Mount& mount) noexcept;

} // namespace stellwerk
