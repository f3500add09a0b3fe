// Validates an index and divides its image into pieces. It must accept the same texts as src/sync/image/index-text.ts,
// and find the same pieces as layout.ts, which serve machines without addons and describe the mistakes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

struct IndexLine {
  char kind = 0;
  std::uint64_t mode = 0;
  std::uint64_t uid = 0;
  std::uint64_t gid = 0;
  std::uint64_t mtime = 0;
  std::uint64_t size = 0;
  std::string_view digests; // in hex, separated by commas
  std::string target;
  std::string path;
};

// Reads the first line of `text`, and removes it. False: it is invalid.
bool takeIndexLine(std::string_view& text, IndexLine& line);

// Entries, places and chunks are numbered in the order of the index. A place is one digest of a file.
struct IndexTable {
  using Numbers = std::vector<std::uint32_t>;
  static constexpr std::uint32_t kNone = UINT32_MAX;

  Numbers lineOfEntry;  // offsets in the text, and its length
  Numbers placeOfEntry; // the first one of each entry, and their number
  Numbers pieceOfPlace; // kNone: a hole
  Numbers nextPlace;    // with the same digest
  Numbers placeOfChunk; // the first one
  Numbers chunkOfPiece; // the first one of each piece, and their number
  Numbers owners;       // the first entry of each pair of user and group
  std::uint64_t files = 0;
  double bytes = 0;
};

// `hole` is the digest of a full chunk of zeros. Empty: the index is invalid.
std::optional<IndexTable> tableOfIndex(std::string_view text, std::string_view hole);

} // namespace stellwerk
