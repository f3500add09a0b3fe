#include "knot/lease.hpp"

#include "base/clock.hpp"

#include <cstdio>
#include <fstream>
#include <gtest/gtest.h>
#include <poll.h>
#include <unistd.h>

using namespace stellwerk;
using namespace stellwerk::knot;

namespace {

class LeaseTest : public testing::Test {
protected:
  ~LeaseTest() override { std::remove(file.c_str()); }

  void endIn(std::uint64_t ms) const { std::ofstream(file) << clockMs(CLOCK_BOOTTIME) + ms << "\n"; }

  Lease::Due whenDue() {
    pollfd timer = {.fd = lease.timer(), .events = POLLIN, .revents = 0};
    EXPECT_EQ(poll(&timer, 1, 60'000), 1);
    return lease.check();
  }

  const std::string file = testing::TempDir() + "lease-" + std::to_string(getpid());
  Lease lease;
};

TEST_F(LeaseTest, HasNoTimerWithoutFiles) {
  ASSERT_TRUE(lease.open({}));
  EXPECT_EQ(lease.timer(), -1);
}

TEST_F(LeaseTest, RefusesAStartUnlessAllFilesAreValid) {
  endIn(60'000);
  EXPECT_FALSE(lease.open({file, file + ".missing"}));
}

TEST_F(LeaseTest, ContinuesWhenItIsExtended) {
  endIn(1'000);
  ASSERT_TRUE(lease.open({file}));
  endIn(60'000);
  EXPECT_EQ(whenDue(), Lease::Due::nothing);
}

TEST_F(LeaseTest, StaysEndedIfItIsExtendedTooLate) {
  endIn(1'000);
  ASSERT_TRUE(lease.open({file}));
  EXPECT_EQ(whenDue(), Lease::Due::stop);
  endIn(60'000);
  EXPECT_NE(lease.check(), Lease::Due::nothing);
}

} // namespace
