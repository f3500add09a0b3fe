// A pseudo-terminal of a container, pts(4).
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <sys/types.h>

namespace stellwerk::knot {

struct Terminal {
  Fd master;
  Fd slave;
};

struct TerminalSize {
  unsigned short columns = 80;
  unsigned short rows = 24;
};

// Opens a new terminal in the container's own /dev/pts, where its programs find it by name. `uid` and `gid` are ids of
// the host.
Result<Terminal> openTerminal(int root, uid_t uid, gid_t gid, TerminalSize size);

void resize(int master, TerminalSize size) noexcept;

} // namespace stellwerk::knot
