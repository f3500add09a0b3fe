#include "knot/present_cgroups.hpp"

#include <gtest/gtest.h>

using stellwerk::knot::presentCgroups;
using Folders = std::vector<std::string>;

TEST(PresentCgroups, FollowTheProcessInEachPlannedHierarchy) {
  const auto mounts = "1 0 0:1 / /cg ro shared:1 - tmpfs tmpfs ro\n"
                      "2 1 0:2 / /cg/cpu,cpuacct rw shared:2 - cgroup cgroup rw,cpu,cpuacct\n"
                      "3 1 0:3 / /cg/cpu rw - cgroup cgroup rw,cpuset\n"
                      "4 1 0:4 / /cg/blkio rw - cgroup cgroup rw,blkio\n"
                      "5 1 0:5 / /cg/systemd rw - cgroup cgroup rw,xattr,name=systemd\n"
                      "6 1 0:6 / /cg/unified rw - cgroup2 cgroup2 rw\n";
  const auto memberships = "4:cpuset:/\n3:cpu,cpuacct:/a:b\n2:blkio:/\n1:name=systemd:/unit/a:b\n0::/other\n";
  EXPECT_EQ(presentCgroups({"/cg/cpu,cpuacct/a:b", "/cg/blkio/a:b", "/cg/systemd/a:b", "/cg/unified/a:b"}, mounts, memberships),
            (Folders{"/cg/cpu,cpuacct/a:b", "/cg/blkio", "/cg/systemd/unit/a:b", "/cg/unified/other"}));
}

TEST(PresentCgroups, AreRelativeToTheRootOfTheMount) {
  const auto mounts = "1 0 0:1 /my\\040box /c\\040g rw - cgroup2 cgroup2 rw\n";
  EXPECT_EQ(presentCgroups({"/c g/a"}, mounts, "0::/my box/b\n"), Folders{"/c g/b"});
  EXPECT_EQ(presentCgroups({"/c g/a"}, mounts, "0::/my boxes/b\n"), Folders{"/c g/a"});
}

TEST(PresentCgroups, StayAsPlannedIfTheyCannotBeSeen) {
  const auto mounts = "1 0 0:1 / /cg rw - cgroup2 cgroup2 rw\n";
  EXPECT_EQ(presentCgroups({"/cg/a"}, mounts, "0::/../b\n"), Folders{"/cg/a"});
  EXPECT_EQ(presentCgroups({"/cg/a"}, mounts, ""), Folders{"/cg/a"});
  EXPECT_EQ(presentCgroups({"/cg/a"}, "", "0::/b\n"), Folders{"/cg/a"});
}
