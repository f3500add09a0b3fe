#pragma once

#include "base/fd.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>

namespace stellwerk {

// Creates a network namespace, and stays in the present one.
inline Fd newNetwork() {
  const Fd before(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
  EXPECT_EQ(unshare(CLONE_NEWNET), 0);
  Fd made(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
  EXPECT_EQ(setns(before.get(), CLONE_NEWNET), 0);
  return made;
}

} // namespace stellwerk
