// The program's output: reads it from a pipe and appends it to a file, which can be moved, rotated and opened again.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"
#include "knot/instance_log.hpp"

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <sys/types.h>

namespace stellwerk::knot {

struct OutputPlan {
  std::string file;            // path on the host; empty: output is not stored
  std::string insideFile;      // path in the container, used instead of `file`; opened with the program's ids
  std::uint64_t mostBytes = 0; // `file` is rotated when it reaches this size; 0: never
  unsigned files = 1;          // number of rotated files to keep, from `file.1` (newest) to `file.N`
  std::string instanceLog;     // also stores the output there (instance_log.hpp); limited like `file`; empty: no
  bool copyToOwn = false;      // copies the output to the knot's own standard output
};

// Ids as seen on the host.
struct OutputOwner {
  uid_t uid = 0;
  gid_t gid = 0;
};

class Output {
public:
  explicit Output(const OutputPlan& plan) : plan_(plan), instance_(plan.instanceLog, plan.mostBytes, plan.files) {}

  // Creates the pipe. The program gets the returned writing end as descriptors 1 and 2.
  Result<Fd> makePipe(OutputOwner owner) noexcept;
  // Opens the file on the host, if the plan names one.
  Result<Done> openFile() noexcept;
  // Opens the instance's own log, if the plan names one. It is opened again later if that fails.
  Result<Done> openInstanceLog() noexcept { return instance_.open(); }
  // Opens the file in the container. `root` is an O_PATH descriptor of the container's `/`; it is kept for reopen().
  Result<Done> openInside(Fd root) noexcept;
  // An O_PATH descriptor of the folder that holds the file in the container, for the Landlock rule that allows
  // reopening it; invalid if there is none.
  Fd insideFolder() const noexcept;

  int pipe() const noexcept { return pipe_.get(); }
  // Copies the available output. Returns false if all writers have closed the pipe.
  bool take() noexcept;
  // Copies the remaining output after the container has ended.
  void drain() noexcept;
  void reopen() noexcept;
  void append(std::string_view text) noexcept;
  // Writes a line between the program's own lines, so that a reader sees where a run begins and ends.
  void mark(const std::string& text) noexcept;
  // The last bytes of the program's own output.
  std::string_view tail() const noexcept { return {tail_.data(), tailBytes_}; }
  void forgetTail() noexcept { tailBytes_ = 0; }

private:
  void store(std::string_view text) noexcept;
  void rotate() noexcept;
  void remember(std::string_view text) noexcept;

  const OutputPlan& plan_;
  InstanceLog instance_;
  OutputOwner owner_;
  Fd pipe_;
  Fd file_;
  Fd root_;
  bool midLine_ = false;
  std::array<char, 2048> tail_;
  std::size_t tailBytes_ = 0;
};

} // namespace stellwerk::knot
