// Reads whole files, also those of /proc, which report no size.
#pragma once

#include "base/fd.hpp"

#include <cerrno>
#include <fcntl.h>
#include <string>

namespace stellwerk::knot {

inline bool readAll(const Fd& file, std::string& text) {
  if (!file) {
    return false;
  }
  char block[4096];
  ssize_t got = 0;
  while ((got = read(file.get(), block, sizeof block)) > 0) {
    text.append(block, static_cast<std::size_t>(got));
  }
  return got == 0;
}

inline bool readFile(const char* path, std::string& text) {
  return readAll(Fd(open(path, O_RDONLY | O_CLOEXEC)), text);
}

} // namespace stellwerk::knot
