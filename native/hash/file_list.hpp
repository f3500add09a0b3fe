// The files whose names, modes, owners and contents are hashed into a version, in order, with their state when the list
// was made.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <sys/stat.h>
#include <vector>

namespace stellwerk {

// Which attributes of an entry are hashed in addition to its name.
enum class FileForm : std::uint8_t {
  copy,    // the mode in the image (not for symbolic links), uid, gid
  depends, // for files, whether they are executable
  content, // mode & 07777, uid, gid; for files that are already in an image
};

// Maps the `count` ids from `outside` on to the ids from `inside` on.
struct IdSpan {
  std::uint32_t inside = 0;
  std::uint32_t outside = 0;
  std::uint32_t count = 0;
};

struct FileRequest {
  std::string root;                 // absolute
  std::string below;                // a folder in root that `entries` are relative to; empty for root
  std::vector<std::string> entries; // relative to `below`, in hashing order; "." is the folder itself
  std::string prefix;               // hashed before "/" and the entry; empty for entries of a root
  FileForm form = FileForm::depends;
  bool preserveModes = false; // only for `copy`; if false, `umask` decides
  unsigned umask = 0;
  std::int64_t ownerUid = -1; // only for `copy`; -1 keeps the file's owner
  std::int64_t ownerGid = -1;
  std::vector<IdSpan> uidMap; // empty: ids are not mapped
  std::vector<IdSpan> gidMap;
};

struct FileEntry {
  std::string path;
  dev_t device;
  ino_t inode;
  mode_t mode;
  uid_t uid;
  gid_t gid;
  std::uint64_t size;
  timespec modified;
  timespec changed;

  bool isFile() const noexcept { return S_ISREG(mode); }
  bool isLink() const noexcept { return S_ISLNK(mode); }
  // Whether `status` describes the same, unchanged file.
  bool same(const struct stat& status) const noexcept;
};

struct FileList {
  FileRequest request; // without its entries
  Fd folder;
  std::vector<FileEntry> entries;
  // BLAKE2b of everything that the stream depends on: the form, and the path, device, inode, mode, owner, size and
  // times of each entry.
  std::array<std::uint8_t, 64> fingerprint = {};
  // The latest change time (ctime) of a file or symbolic link, in ns. The fingerprint is reliable only if this time is
  // old enough, which the caller checks.
  std::int64_t newestChangeNs = 0;
  std::uint64_t bytes = 0;

  // Appends the name, mode and owner of an entry as they are hashed, without its content.
  void head(const FileEntry& entry, std::string& into) const;
};

// Calls lstat for each entry.
Result<std::unique_ptr<FileList>> makeFileList(FileRequest request, unsigned threads);

} // namespace stellwerk
