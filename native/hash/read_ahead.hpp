// Hashes the stream of a list of files. Several threads read ahead, and one hash consumes the pieces in order.
#pragma once

#include "hash/blake2b.hpp"
#include "hash/file_list.hpp"

#include <array>
#include <string>
#include <vector>

namespace stellwerk {

// Details of one entry of a list.
struct Detail {
  std::array<std::uint8_t, 32> digest = {}; // of the file content: BLAKE2b-256, as printed by `b2sum -l 256`
  std::string target;                       // of the symbolic link
};

struct HashOptions {
  unsigned threads = 1;
  // If set, receives one element for each entry of the list.
  std::vector<Detail>* details = nullptr;
};

// Feeds the whole list to `hash`. Uses about four pieces of 256 KiB for each thread, whatever the size of the files.
Result<Done> hashFiles(const FileList& list, Blake2b& hash, const HashOptions& options);

} // namespace stellwerk
