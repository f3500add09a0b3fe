// Reads the part of the stream that belongs to one job.
#pragma once

#include "hash/jobs.hpp"

#include <memory>
#include <vector>

namespace stellwerk {

// A part of the stream that waits to be hashed. `contents` tells where it holds file contents and targets of symbolic
// links.
struct Piece {
  struct Content {
    std::size_t entry;
    std::size_t from;
    std::size_t size;
    bool ends;
  };

  std::unique_ptr<std::uint8_t[]> bytes;
  std::size_t room = 0;
  std::size_t size = 0;
  std::vector<Content> contents;
};

// Fails with ESTALE if a file differs from its entry in the list.
Result<Done> fill(const FileList& list, const Job& job, Piece& piece);

} // namespace stellwerk
