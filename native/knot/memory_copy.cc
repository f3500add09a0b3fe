#include "knot/memory_copy.hpp"

#include "base/fd.hpp"

#include <fcntl.h>
#include <string_view>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>

namespace stellwerk::knot {
namespace {

constexpr const char* kCopyStep = "copy program";
constexpr std::string_view kCopied = "/memfd:knot";
constexpr unsigned kExecutable = 0x10; // MFD_EXEC, which kernels before 6.3 do not know

Fd memoryFile() noexcept {
  Fd file(memfd_create("knot", MFD_CLOEXEC | MFD_ALLOW_SEALING | kExecutable));
  return file || errno != EINVAL ? std::move(file) : Fd(memfd_create("knot", MFD_CLOEXEC | MFD_ALLOW_SEALING));
}

} // namespace

Result<Done> continueInMemory(char** words) {
  constexpr const char* own = "/proc/self/exe";
  char path[kCopied.size()];
  const ssize_t length = readlink(own, path, sizeof path);
  if (length == sizeof path && std::string_view(path, sizeof path) == kCopied) {
    return Done{};
  }
  const Fd program(open(own, O_RDONLY | O_CLOEXEC));
  struct stat status = {};
  if (!program || fstat(program.get(), &status) != 0) {
    return Failure::of(kCopyStep, "open", own);
  }
  const Fd copy = memoryFile();
  if (!copy) {
    return Failure::of(kCopyStep, "memfd_create");
  }
  for (off_t left = status.st_size; left > 0;) {
    const ssize_t sent = sendfile(copy.get(), program.get(), nullptr, static_cast<std::size_t>(left));
    if (sent <= 0) {
      return Failure::of(kCopyStep, "sendfile");
    }
    left -= sent;
  }
  if (fcntl(copy.get(), F_ADD_SEALS, F_SEAL_SEAL | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE) != 0) {
    return Failure::of(kCopyStep, "fcntl", "F_ADD_SEALS");
  }
  char* nothing[] = {nullptr};
  syscall(SYS_execveat, copy.get(), "", words, nothing, AT_EMPTY_PATH);
  return Failure::of(kCopyStep, "execveat");
}

} // namespace stellwerk::knot
