// Reads, writes and hashes parts of many files of one image.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"
#include "sync/digests.hpp"

#include <string>
#include <vector>

namespace stellwerk {

struct FileSpan {
  std::string path; // relative to the root
  std::int64_t offset = 0;
  std::size_t size = 0;
};

// Follows no symbolic link, never leaves the root and does not block on a pipe. New files have mode 0600.
Result<Fd> openInImage(int root, const std::string& path, int flags);

// Fails if the file is too short.
Result<Done> readSpan(int root, const FileSpan& span, std::uint8_t* into);

// Creates the file if necessary.
Result<Done> writeSpan(int root, const FileSpan& span, const std::uint8_t* from);

// If a file is too short, the digest covers the bytes that it has.
Result<std::vector<ChunkDigest>> digestSpans(int root, std::span<const FileSpan> spans, unsigned threads);

} // namespace stellwerk
