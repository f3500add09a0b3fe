// Creates folders on the host below a folder to which containers can write. Kernel documentation: openat2(2), mkdir(2).
#pragma once

#include "base/failure.hpp"

#include <string>
#include <sys/types.h>

namespace stellwerk {

struct FolderOwner {
  mode_t mode = 0755;
  uid_t uid = 0;
  gid_t gid = 0;
};

// Creates `path` and its missing parent folders below `base`. Follows no symbolic link below `base`. A new folder gets
// `owner`'s ids and mode; its new parents belong to the caller and have mode 0755.
Result<Done> makeFolderBeneath(const std::string& base, const std::string& path, const FolderOwner& owner);

} // namespace stellwerk
