// Takes over the small files that have not changed since an earlier version of an image.
#pragma once

#include "sync/digests.hpp"
#include "sync/entries.hpp"

#include <span>

namespace stellwerk {

// A file of one chunk.
struct SmallFile {
  ImageEntry entry;
  ChunkDigest digest = {};
};

// Hashes the file at the same path of `donor`, and links it only if it has the digest and the attributes. Sets a byte
// of `linked` to 1 for each linked file. A failure only leaves a file to the other ways of getting it.
void linkUnchanged(int donor, int root, std::span<const SmallFile> files, unsigned threads, std::uint8_t* linked);

} // namespace stellwerk
