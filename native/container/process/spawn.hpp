// Starts a program of the host without copying the page tables of this process, as the fork(2) of Node.js would.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <span>
#include <string>
#include <vector>

namespace stellwerk {

struct SpawnedProgram {
  pid_t pid;
  Fd pidfd;
};

// Runs `words[0]` in a new session and in /, with an empty environment and default signal handling. Its standard input
// is /dev/null, and `fds` become its descriptors from 1 on.
Result<SpawnedProgram> spawnDetached(std::vector<std::string> words, std::span<const int> fds);

} // namespace stellwerk
