// Lists a folder without allocating memory. Async-signal-safe.
#pragma once

#include "base/failure.hpp"

#include <cstdint>
#include <sys/syscall.h>
#include <unistd.h>

namespace stellwerk {

// The header of linux_dirent64 (getdents64(2)); the name follows it.
struct NameHeader {
  std::uint64_t inode;
  std::int64_t offset;
  std::uint16_t size;
  std::uint8_t type;
};
constexpr std::size_t kNameAt = offsetof(NameHeader, type) + 1;

// Calls `visit` with each name except `.` and `..`, until it fails.
template <class Visit> Result<Done> forEachName(int folder, const char* step, Visit visit) noexcept {
  alignas(NameHeader) char block[2048];
  for (;;) {
    const long got = syscall(SYS_getdents64, folder, block, sizeof block);
    if (got <= 0) {
      return got == 0 ? Result<Done>(Done{}) : Failure::of(step, "getdents64");
    }
    for (long at = 0; at < got; at += reinterpret_cast<const NameHeader*>(block + at)->size) {
      const char* name = block + at + kNameAt;
      if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) {
        continue;
      }
      if (auto done = visit(name); !done) {
        return done;
      }
    }
  }
}

} // namespace stellwerk
