// read-only PROGRAM ARGUMENT...: runs the `check` of a share without a network and with all mounts read-only.
#include "base/failure_text.hpp"
#include "container/kernel.hpp"

#include <csignal>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

namespace stellwerk {
namespace {

Failure runConfined(char** words) {
  constexpr const char* kStep = "confine the check";
  // No id is mapped. So the program loses all capabilities at exec and cannot undo the restrictions.
  if (unshare(CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWNET) != 0) {
    return Failure::of(kStep, "unshare", "user namespace");
  }
  const kernel::MountAttributes attributes = {.set = kernel::kMountReadonly, .propagation = MS_PRIVATE};
  if (kernel::mountSetattr(AT_FDCWD, "/", AT_RECURSIVE, &attributes) != 0) {
    return Failure::of(kStep, "mount_setattr", "/");
  }
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) != 0) {
    return Failure::of(kStep, "prctl");
  }
  execvp(words[0], words);
  return Failure::of("start the check", "execve", words[0]);
}

} // namespace
} // namespace stellwerk

int main(int count, char** words) {
  if (count < 2) {
    fputs("usage: read-only PROGRAM ARGUMENT...\n", stderr);
    return 2;
  }
  const stellwerk::Failure failure = stellwerk::runConfined(words + 1);
  const bool isDenied = strcmp(failure.call, "execve") != 0 && (failure.error == EPERM || failure.error == EACCES);
  fprintf(stderr, "%s%s\n", describe(failure).c_str(),
          isDenied ? ". A check needs user namespaces; run on this host: stellwerk doctor" : "");
  return 127;
}
