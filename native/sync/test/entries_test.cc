#include "sync/entries.hpp"

#include "sync/spans.hpp"

#include <fcntl.h>
#include <filesystem>
#include <gtest/gtest.h>

namespace stellwerk {
namespace {

class ImageFiles : public testing::Test {
protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(dir.data()), nullptr);
    root.reset(open(dir.c_str(), O_DIRECTORY));
    ASSERT_TRUE(writeSpan(root.get(), {"old", 0, 3}, content.data()));
    ASSERT_TRUE(sealEntry(root.get(), entry("old", 0644)));
  }
  void TearDown() override { std::filesystem::remove_all(dir); }
  static ImageEntry entry(const char* path, mode_t mode) { return {.path = path, .mode = mode, .mtime = 9, .size = 5}; }

  const std::array<std::uint8_t, 5> content = {1, 2, 3, 0, 0};
  std::string dir = testing::TempDir() + "entries-XXXXXX";
  Fd root;
};

TEST_F(ImageFiles, AreLinkedOnlyWithEqualAttributesAndACopyNeverWritesThroughALink) {
  EXPECT_FALSE(linkEntry(root.get(), "old", root.get(), entry("new", 0755)));
  EXPECT_TRUE(linkEntry(root.get(), "old", root.get(), entry("new", 0644)));
  EXPECT_EQ(std::filesystem::hard_link_count(dir + "/old"), 2u);
  EXPECT_TRUE(copyEntry(root.get(), "old", root.get(), entry("new", 0755)).value());
  EXPECT_EQ(std::filesystem::status(dir + "/old").permissions(), std::filesystem::perms(0644));
  std::array<std::uint8_t, 5> read = {};
  ASSERT_TRUE(readSpan(root.get(), {"new", 0, 5}, read.data()));
  EXPECT_EQ(read, content);
}

TEST_F(ImageFiles, AreNotTakenThroughASymbolicLink) {
  std::filesystem::create_symlink(".", dir + "/link");
  EXPECT_FALSE(linkEntry(root.get(), "link/old", root.get(), entry("new", 0644)));
  EXPECT_FALSE(copyEntry(root.get(), "link/old", root.get(), entry("new", 0644)).value());
  EXPECT_EQ(digestSpans(root.get(), std::vector<FileSpan>{{"link/old", 0, 5}}, 1).failure().error, ELOOP);
}

TEST_F(ImageFiles, ThatAreTooShortCannotBeReadAndHaveTheDigestOfTheirBytes) {
  std::uint8_t read[6];
  EXPECT_EQ(readSpan(root.get(), {"old", 0, 6}, read).failure().error, ENODATA);
  ChunkDigest expected;
  digestAll(std::vector<Message>{content}, &expected);
  EXPECT_EQ(digestSpans(root.get(), std::vector<FileSpan>(21, {"old", 0, 262144}), 3).value(), std::vector(21, expected));
}

} // namespace
} // namespace stellwerk
