// Reports how full the file systems are. statvfs(2) can block for ever on a dead NFS server, so another thread calls
// it, and the scan only reads the results.
#pragma once

#include "scanner/collector.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

struct FileSystemUse {
  std::uint64_t size = 0; // in bytes, like the next two
  std::uint64_t free = 0;
  std::uint64_t available = 0; // available to unprivileged users
  std::uint64_t files = 0;     // inodes
  std::uint64_t freeFiles = 0;
};

using StatFileSystem = std::function<std::optional<FileSystemUse>(const std::string&)>;

// The mount points in proc_pid_mountinfo(5) that store files: each device once, by its shortest mount point. Excludes
// file systems that exist only in the kernel or in memory, except at `/`.
std::vector<std::string> keptFileSystems(std::string_view mountinfo);

// The mounts of one mount namespace.
struct MountView {
  std::string mountinfo; // the file that lists them
  std::string root;      // the prefix by which their paths are reached
};

// The view of process 1, or the own one if that is not accessible. A service has its own mount namespace, which gets
// later mounts of the host only if these are shared (mount_namespaces(7)).
MountView hostMountView(const std::string& procRoot);

class FileSystems final : public Collector {
public:
  FileSystems(const MountView& view, StatFileSystem stat);
  ~FileSystems() override;
  void collect(ScanContext& context) override;

private:
  struct Asking;
  struct Mount {
    std::string path;
    SeriesRef refs[5];
  };
  void askAgain(ScanContext& context);

  std::string path_;
  KeptFile file_;
  std::shared_ptr<Asking> asking_;
  std::vector<Mount> mounts_;
};

} // namespace stellwerk
