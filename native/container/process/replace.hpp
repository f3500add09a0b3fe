// Replaces the program of this process by a new image (execve). Kernel documentation: execve(2), sigaction(2).
#pragma once

#include "base/failure.hpp"

#include <string>
#include <vector>

namespace stellwerk {

struct Image {
  std::string program; // absolute
  std::vector<std::string> argv;
  std::vector<std::string> env;
};

// Sets whether the descriptor stays open in the next image, also after a crash.
void keepOverImages(int fd, bool keep) noexcept;

// Returns only on failure. The process keeps its pid and its children. Signals that would end a new image without
// handlers stay blocked until it calls unblockSignals().
Failure replaceImage(const Image& image) noexcept;

// Must be called once this image has installed its signal handlers.
void unblockSignals() noexcept;

// After SIGSEGV, SIGBUS, SIGILL, SIGFPE or SIGABRT, starts this image instead of ending the process. Waits until one
// second after the last start, so that repeated crashes do not use a whole core.
Result<Done> replaceOnCrash(Image image);

} // namespace stellwerk
