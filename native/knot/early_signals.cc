// A shared object that the tree preloads into its next process image (LD_PRELOAD, ld.so(8)). Node clears the signal
// mask at its start, about 0.1 s before our handlers are installed, and a SIGHUP or SIGQUIT in between would end the
// tree. This library keeps the tree's signals blocked when the mask is first set. The tree unblocks them once its
// handlers are installed.
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <initializer_list>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

bool first = true;
constexpr std::size_t kKernelMaskBytes = 8; // of rt_sigprocmask(2)

[[gnu::constructor]] void forgetPreload() { unsetenv("LD_PRELOAD"); }

} // namespace

// Replaces the C library's pthread_sigmask(3).
extern "C" [[gnu::visibility("default")]] int pthread_sigmask(int how, const sigset_t* set, sigset_t* before) noexcept {
  sigset_t wanted;
  if (set != nullptr) {
    wanted = *set;
    if (first && how == SIG_SETMASK) {
      first = false;
      for (const int signal : {SIGHUP, SIGQUIT, SIGINT, SIGTERM, SIGUSR1, SIGUSR2}) {
        sigaddset(&wanted, signal);
      }
    }
    // The C library reserves these two signals (nptl(7)).
    sigdelset(&wanted, 32);
    sigdelset(&wanted, 33);
  }
  if (before != nullptr) {
    sigemptyset(before);
  }
  const long done = syscall(SYS_rt_sigprocmask, how, set == nullptr ? nullptr : &wanted, before, kKernelMaskBytes);
  return done == 0 ? 0 : EINVAL;
}
