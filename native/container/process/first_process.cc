#include "container/process/first_process.hpp"

#include "base/fd.hpp"

#include <charconv>
#include <cstdint>
#include <fcntl.h>
#include <signal.h>
#include <string_view>
#include <sys/wait.h>

namespace stellwerk {
namespace {

// Whether process 1 blocks, ignores or catches the signal (proc_pid_status(5)). True if that cannot be read.
bool expectsSignal(int signal) noexcept {
  char text[8192];
  const Fd file(open("/proc/1/status", O_RDONLY | O_CLOEXEC));
  const ssize_t got = file ? read(file.get(), text, sizeof text) : 0;
  const std::string_view status(text, got > 0 ? static_cast<std::size_t>(got) : 0);
  for (const std::string_view key : {"\nSigBlk:\t", "\nSigIgn:\t", "\nSigCgt:\t"}) {
    const std::size_t at = status.find(key);
    std::uint64_t set = ~std::uint64_t{0};
    if (at != std::string_view::npos) {
      std::from_chars(text + at + key.size(), text + status.size(), set, 16);
    }
    if ((set >> (signal - 1) & 1) != 0) {
      return true;
    }
  }
  return false;
}

bool endsByDefault(int signal) noexcept {
  for (const int other : {SIGCHLD, SIGCONT, SIGURG, SIGWINCH, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU}) {
    if (signal == other) {
      return false;
    }
  }
  return true;
}

} // namespace

bool wouldEndBy(pid_t program, int signal) noexcept {
  if (!endsByDefault(signal) || expectsSignal(signal)) {
    return false;
  }
  // A program that waits in sigwait(3), as tini does, appears not to block the signal. A stop interrupts that call.
  siginfo_t info = {};
  const bool isStopped = kill(program, SIGSTOP) == 0 &&
                         waitid(P_PID, static_cast<id_t>(program), &info, WSTOPPED | WEXITED | WNOWAIT) == 0 &&
                         info.si_code == CLD_STOPPED;
  if (isStopped && !expectsSignal(signal)) {
    return true;
  }
  kill(program, SIGCONT);
  return false;
}

} // namespace stellwerk
