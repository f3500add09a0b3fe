#include "sync/listing.hpp"

#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <sstream>

namespace stellwerk {
namespace {

TEST(Listing, PutsParentsFirstAndFollowsNoLink) {
  std::string root = testing::TempDir() + "listing-XXXXXX";
  ASSERT_NE(mkdtemp(root.data()), nullptr);
  std::filesystem::create_directories(root + "/a/z");
  std::ofstream(root + "/a.b") << "text";
  std::filesystem::create_symlink("a", root + "/\xff");
  const auto listed = listTree(root);
  std::filesystem::remove_all(root);
  ASSERT_TRUE(listed);
  std::istringstream fields(listed.value().entries);
  std::string found;
  for (std::string numbers, path, target;
       getline(fields, numbers, '\0') && getline(fields, path, '\0') && getline(fields, target, '\0');) {
    found += path + ">" + target + " ";
  }
  EXPECT_EQ(found, "/> /a> /a/z> /a.b> /\xff>a ");
}

TEST(Listing, NamesARootThatIsNotAFolder) {
  const auto listed = listTree("/dev/null");
  ASSERT_FALSE(listed);
  EXPECT_EQ(listed.failure().error, ENOTDIR);
  EXPECT_STREQ(listed.failure().subject, "/dev/null");
}

} // namespace
} // namespace stellwerk
