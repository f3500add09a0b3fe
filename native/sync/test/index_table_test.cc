// test/sync/formats.test.ts compares the results with those of the TypeScript code. These tests add the sanitizers,
// because the placer reads the index of any uploader as root.
#include "sync/index_table.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <random>

namespace stellwerk {
namespace {

const std::string kHoleDigest(64, '0');

std::string sampleIndex() {
  const std::string first(64, 'a');
  return "stellwerk-index 2\n"
         "d 0755 0 0 0 \"/\"\n"
         "d 0755 0 0 5 \"/a\"\n"
         "f 0644 0 0 5 524289 " +
         first + "," + kHoleDigest + "," + std::string(64, 'b') + " \"/a/large\"\n" + "f 0644 7 7 5 262144 " + first +
         " \"/a/same\\u00ff\"\n"
         "h 0 0 \"/a/large\" \"/b\"\n"
         "l 0 0 \"a\\n\" \"/c\"\n"
         "f 0600 0 0 5 0 - \"/d\"\n";
}

// A buffer of the exact size lets the sanitizer find a read behind the end.
std::optional<IndexTable> tableOfCopy(const std::string& text) {
  const std::vector<char> bytes(text.begin(), text.end());
  return tableOfIndex({bytes.data(), bytes.size()}, kHoleDigest);
}

TEST(IndexTable, HasEachDistinctChunkOnceAndNoHole) {
  const auto table = tableOfCopy(sampleIndex());
  ASSERT_TRUE(table);
  using Numbers = IndexTable::Numbers;
  constexpr auto none = IndexTable::kNone;
  EXPECT_EQ(table->pieceOfPlace, (Numbers{0, none, 0, 0}));
  EXPECT_EQ(table->nextPlace, (Numbers{3, none, none, none}));
  EXPECT_EQ(table->placeOfChunk, (Numbers{0, 2}));
  EXPECT_EQ(table->owners, (Numbers{0, 3}));
  EXPECT_EQ(table->files, 3U);
}

TEST(IndexTable, IsRefusedIfTheTextEndsInALine) {
  const std::string text = sampleIndex();
  const std::size_t headerBytes = text.find('\n') + 1;
  for (std::size_t size = 0; size < text.size(); size++) {
    EXPECT_EQ(tableOfCopy(text.substr(0, size)).has_value(), size > headerBytes && text[size - 1] == '\n') << size;
  }
}

TEST(IndexTable, OfADamagedTextIsRefusedOrPointsOnlyIntoIt) {
  std::mt19937 random(1);
  const std::string_view letters("dfhl 0179a,-\"\\u/.\n\xff\0", 20);
  unsigned accepted = 0;
  for (int round = 0; round < 5000; round++) {
    std::string text = sampleIndex();
    for (unsigned count = 1 + random() % 2; count > 0; count--) {
      const std::size_t at = random() % text.size();
      const std::size_t removed = random() % 2;
      const std::size_t added = random() % 2;
      text.replace(at, removed, added, letters[random() % letters.size()]);
    }
    const auto table = tableOfCopy(text);
    if (!table) {
      continue;
    }
    accepted++;
    ASSERT_TRUE(std::ranges::is_sorted(table->lineOfEntry));
    ASSERT_EQ(table->lineOfEntry.back(), text.size());
    ASSERT_EQ(table->placeOfEntry.back(), table->pieceOfPlace.size());
    ASSERT_EQ(table->chunkOfPiece.back(), table->placeOfChunk.size());
    for (const auto piece : table->pieceOfPlace) {
      ASSERT_TRUE(piece == IndexTable::kNone || piece + 1 < table->chunkOfPiece.size());
    }
  }
  EXPECT_GT(accepted, 100U);
}

} // namespace
} // namespace stellwerk
