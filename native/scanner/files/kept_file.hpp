// A kernel file that is read at each scan. Its descriptor stays open, which halves the number of system calls.
#pragma once

#include "base/fd.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

// The number of descriptors that may stay open. Beyond it, files are opened and closed at each read.
class FdBudget {
public:
  // Raises RLIMIT_NOFILE (getrlimit(2)) as far as allowed, and reserves part of it for the rest of the process.
  static FdBudget ofProcess() noexcept;
  explicit FdBudget(std::size_t limit) noexcept : limit_(limit) {}

  bool take() noexcept {
    if (used_ >= limit_) {
      return false;
    }
    ++used_;
    return true;
  }
  void give() noexcept { --used_; }
  std::size_t used() const noexcept { return used_; }
  std::size_t limit() const noexcept { return limit_; }

private:
  std::size_t limit_;
  std::size_t used_ = 0;
};

// The buffer and the counters that all reads of a scan share.
struct Reader {
  explicit Reader(FdBudget budget, std::size_t bytes = 64 * 1024) : budget(budget), buffer(bytes) {}

  FdBudget budget;
  std::vector<char> buffer; // grows to the size of the largest file
  std::uint64_t filesRead = 0;
};

enum class ReadWhole : std::uint8_t {
  Once, // for files with a single record (cgroup files, meminfo, stat): one pread returns all of it
  Loop, // for files with several records (diskstats, net/dev), which the kernel returns page by page
};

class KeptFile {
public:
  KeptFile() noexcept = default;
  KeptFile(KeptFile&& other) noexcept
      : fd_(std::move(other.fd_)), budget_(std::exchange(other.budget_, nullptr)) {}
  KeptFile& operator=(KeptFile&& other) noexcept {
    if (this != &other) {
      close();
      fd_ = std::move(other.fd_);
      budget_ = std::exchange(other.budget_, nullptr);
    }
    return *this;
  }
  ~KeptFile() { close(); }

  // Returns the text, which is valid until the next read of `reader`. On failure returns false and sets errno. If the
  // file has vanished (ENODEV for a removed cgroup, ESRCH for a dead process), closes it and opens it again at the next
  // read.
  bool read(Reader& reader, int directory, const char* path, std::string_view& text, ReadWhole whole = ReadWhole::Once);
  void close() noexcept;
  bool open() const noexcept { return static_cast<bool>(fd_); }

private:
  Fd fd_;
  FdBudget* budget_ = nullptr; // set while the descriptor counts against the budget
};

} // namespace stellwerk
