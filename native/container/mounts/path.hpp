// Opens paths in folders that untrusted programs can change.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

namespace stellwerk {

// Opens (O_PATH) `path`, which must be `base` or lie below it. Uses openat2(2) with RESOLVE_BENEATH and
// RESOLVE_NO_SYMLINKS, so that users who may write below `base` cannot redirect the path. `base` itself may contain
// symbolic links, because the operator has set it.
Result<Fd> openBeneath(const char* base, const char* path, const char* step) noexcept;

// Opens (O_PATH) `path` as if `root` were `/`, so that symbolic links and `..` cannot lead outside (openat2(2) with
// RESOLVE_IN_ROOT). Kernels before 5.6 lack openat2; there a symbolic link in the path fails with ELOOP.
// Async-signal-safe.
Result<Fd> openInRoot(int root, const char* path, const char* step) noexcept;

// The fallback without openat2. It is declared here so that tests can run it on every kernel.
int openWithoutSymlinks(int root, const char* path) noexcept;

} // namespace stellwerk
