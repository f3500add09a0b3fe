#include "container/process/init.hpp"

#include "base/clock.hpp"
#include "container/process/descriptors.hpp"
#include "container/process/first_process.hpp"

#include <cerrno>
#include <ctime>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

namespace stellwerk {
namespace {

class Init {
public:
  Init(const Prepared& prepared, int program) noexcept
      : prepared_(prepared), program_(program), startedMs_(clockMs(CLOCK_MONOTONIC)) {}

  [[noreturn]] void run() noexcept {
    reap(); // the program may have ended before this process could receive its SIGCHLD
    for (;;) {
      siginfo_t info;
      const int signal = wait(info);
      if (signal == SIGCHLD) {
        reap();
      } else if (signal > 0 && info.si_code != SI_KERNEL && !prepared_.spec.ownGroup) {
        // Signals of the terminal (SI_KERNEL) already reach the whole foreground group, which includes the program.
        forward(signal);
      }
      startAgainWhenDue();
    }
  }

private:
  bool waiting() const noexcept { return program_ == 0; }
  std::uint64_t dueMs() const noexcept { return startedMs_ + *prepared_.spec.restartAfterMs; }

  int wait(siginfo_t& info) const noexcept {
    sigset_t all;
    sigfillset(&all);
    if (!waiting()) {
      return sigwaitinfo(&all, &info);
    }
    const std::uint64_t now = clockMs(CLOCK_MONOTONIC);
    const std::uint64_t left = now < dueMs() ? dueMs() - now : 0;
    const timespec most = {.tv_sec = static_cast<time_t>(left / kMsPerSecond),
                           .tv_nsec = static_cast<long>(left % kMsPerSecond) * kNsPerMs};
    return sigtimedwait(&all, &info, &most);
  }

  void forward(int signal) noexcept {
    // Only these signals stop the container; others only concern the program.
    stopping_ = stopping_ || signal == SIGTERM || signal == SIGINT;
    if (!waiting()) {
      const int sent = signal == SIGTERM ? prepared_.spec.stopSignal : signal;
      if (signal == SIGTERM && prepared_.spec.firstProcess && wouldEndBy(program_, sent)) {
        endedBy_ = sent;
      }
      kill(program_, endedBy_ == 0 ? sent : SIGKILL);
    } else if (stopping_) {
      endLike(lastStatus_);
    }
  }

  void reap() noexcept {
    int status = 0;
    const int options = WNOHANG | (prepared_.spec.ownGroup ? WUNTRACED : 0);
    for (pid_t pid = waitpid(-1, &status, options); pid > 0; pid = waitpid(-1, &status, options)) {
      if (pid != program_) {
        continue;
      }
      if (!WIFSTOPPED(status)) {
        programEnded(endedBy_ == 0 ? status : W_EXITCODE(0, endedBy_));
      } else if (write(prepared_.stopsWrite.get(), &status, sizeof status) < 0) {
        // The starter has ended, so nobody reads the status.
      }
    }
  }

  void programEnded(int status) noexcept {
    if (write(prepared_.statusWrite.get(), &status, sizeof status) < 0) {
      // The starter has ended, so nobody reads the status.
    }
    if (!prepared_.spec.restartAfterMs || stopping_) {
      endLike(status);
    }
    lastStatus_ = status;
    program_ = 0;
  }

  void startAgainWhenDue() noexcept {
    if (!waiting() || clockMs(CLOCK_MONOTONIC) < dueMs()) {
      return;
    }
    startedMs_ = clockMs(CLOCK_MONOTONIC);
    const long program = startProgram(prepared_, prepared_.restartWrite.get());
    // If there was no memory for a process, the next round tries again.
    program_ = program > 0 ? static_cast<int>(program) : 0;
  }

  [[noreturn]] static void endLike(int status) noexcept {
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
  }

  const Prepared& prepared_;
  int program_;
  int lastStatus_ = 0;
  int endedBy_ = 0; // the signal for which SIGKILL stands
  std::uint64_t startedMs_;
  bool stopping_ = false;
};

} // namespace

void runInit(const Prepared& prepared, int program) noexcept {
  closeAllBut(prepared.keptByInit);
  if (prepared.spec.ownGroup) {
    setpgid(0, 0); // a signal that stops the starter's group must not stop the process that reports stops
  }
  Init(prepared, program).run();
}

} // namespace stellwerk
