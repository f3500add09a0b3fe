#include "container/process/spawn.hpp"

#include <csignal>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

namespace stellwerk {
namespace {

// The program's descriptors 1 to 3 are the same pipe.
std::string spawnedOutput(std::vector<std::string> words) {
  int ends[2];
  EXPECT_EQ(pipe2(ends, O_CLOEXEC), 0);
  const Fd reader(ends[0]);
  const auto spawned = spawnDetached(std::move(words), std::vector<int>(3, Fd(ends[1]).get()));
  if (!spawned) {
    return "not started";
  }
  waitpid(spawned.value().pid, nullptr, 0);
  std::string text(4096, '\0');
  text.resize(static_cast<std::size_t>(read(reader.get(), text.data(), text.size())));
  return text;
}

TEST(Spawn, PassesDescriptorsToANewSessionInTheRootFolder) {
  const char* script = "pwd; readlink /proc/$$/fd/0 >&2; [ $(cut -d' ' -f6 /proc/$$/stat) = $$ ] && echo leader >&3";
  EXPECT_EQ(spawnedOutput({"/bin/sh", "-c", script}), "/\n/dev/null\nleader\n");
  EXPECT_EQ(spawnedOutput({"/usr/bin/env"}), "");
}

TEST(Spawn, LeavesNoSignalIgnored) {
  const auto before = signal(SIGPIPE, SIG_IGN);
  EXPECT_EQ(spawnedOutput({"/bin/grep", "SigIgn", "/proc/self/status"}), "SigIgn:\t0000000000000000\n");
  signal(SIGPIPE, before);
}

TEST(Spawn, FailsForAMissingProgramOrAClosedDescriptor) {
  EXPECT_FALSE(spawnDetached({"/no/such/program"}, {}));
  EXPECT_FALSE(spawnDetached({"/bin/true"}, std::vector<int>{-1}));
}

} // namespace
} // namespace stellwerk
