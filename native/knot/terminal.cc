#include "knot/terminal.hpp"

#include "container/mounts/path.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <string>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

namespace stellwerk::knot {
namespace {

constexpr const char* kTerminalStep = "open terminal";

// A container with the right to mount could have put something else there.
bool isTerminalMultiplexer(int file) noexcept {
  struct stat status = {};
  struct statfs system = {};
  return fstat(file, &status) == 0 && fstatfs(file, &system) == 0 && system.f_type == DEVPTS_SUPER_MAGIC &&
         S_ISCHR(status.st_mode) && status.st_rdev == makedev(5, 2);
}

} // namespace

Result<Terminal> openTerminal(int root, uid_t uid, gid_t gid, TerminalSize size) {
  constexpr const char* path = "/dev/pts/ptmx";
  auto place = openInRoot(root, path, kTerminalStep);
  if (!place) {
    return place.failure();
  }
  if (!isTerminalMultiplexer(place.value().get())) {
    return Failure::of(kTerminalStep, "", "/dev/pts/ptmx of the container", ENODEV);
  }
  Terminal terminal;
  const std::string again = "/proc/self/fd/" + std::to_string(place.value().get());
  terminal.master.reset(open(again.c_str(), O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC));
  if (!terminal.master) {
    return Failure::of(kTerminalStep, "open", path);
  }
  int locked = 0;
  if (ioctl(terminal.master.get(), TIOCSPTLCK, &locked) != 0) {
    return Failure::of(kTerminalStep, "ioctl", "TIOCSPTLCK");
  }
  terminal.slave.reset(ioctl(terminal.master.get(), TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC));
  if (!terminal.slave) {
    return Failure::of(kTerminalStep, "ioctl", "TIOCGPTPEER");
  }
  // Otherwise the program could not open its terminal by name.
  if (geteuid() == 0 && fchown(terminal.slave.get(), uid, gid) != 0) {
    return Failure::of(kTerminalStep, "fchown");
  }
  resize(terminal.master.get(), size);
  return terminal;
}

void resize(int master, TerminalSize size) noexcept {
  const winsize wanted = {.ws_row = size.rows, .ws_col = size.columns, .ws_xpixel = 0, .ws_ypixel = 0};
  ioctl(master, TIOCSWINSZ, &wanted);
}

} // namespace stellwerk::knot
