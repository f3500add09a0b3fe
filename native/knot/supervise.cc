#include "knot/supervise.hpp"

#include "base/clock.hpp"
#include "base/failure_text.hpp"
#include "container/process/channel.hpp"
#include "container/process/ending.hpp"
#include "container/isolation/identity.hpp"
#include "container/kernel.hpp"
#include "container/start.hpp"
#include "knot/confine.hpp"
#include "knot/entrance.hpp"
#include "knot/lease.hpp"
#include "knot/memory_events.hpp"
#include "knot/secrets.hpp"
#include "knot/status.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/signalfd.h>

namespace stellwerk::knot {
namespace {

sigset_t watchedSignals() noexcept {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : {SIGTERM, SIGINT, SIGCHLD, SIGUSR1}) {
    sigaddset(&set, signal);
  }
  return set;
}

std::string folderOf(const std::string& path) { return path.substr(0, path.rfind('/') + 1); }

std::string describe(const Ending& ending) {
  return ending.signal ? "ended by signal " + std::to_string(*ending.signal)
                       : "ended with exit code " + std::to_string(ending.exitCode.value_or(0));
}

std::string signalText(int signal) { return signal == SIGTERM ? "SIGTERM" : "signal " + std::to_string(signal); }

std::string durationText(std::uint64_t ms) {
  return ms % kMsPerSecond == 0 ? std::to_string(ms / kMsPerSecond) + " s" : std::to_string(ms) + " ms";
}

struct StopRequest {
  bool termSeen = false;
  bool interrupted = false;
  bool killed = false;
  std::uint64_t deadlineMs = 0; // CLOCK_MONOTONIC
};

class Supervisor {
public:
  explicit Supervisor(Plan& plan) : plan_(plan), output_(plan.output) {}

  int run() {
    log_.open(plan_.logFile, plan_.logLevel);
    stateDir_.reset(open(plan_.stateDir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!stateDir_) {
      report(Failure::of("open state", "open", plan_.stateDir.c_str()));
      return kSetUpFailed;
    }
    if (const auto code = lock(); code != 0) {
      return code;
    }
    const sigset_t watched = watchedSignals();
    sigprocmask(SIG_BLOCK, &watched, nullptr);
    signals_.reset(signalfd(-1, &watched, SFD_CLOEXEC | SFD_NONBLOCK));
    status_.knotPid = getpid();
    status_.knotStartTime = startTimeOf(getpid());
    status_.startedAtMs = clockMs(CLOCK_REALTIME);
    save();

    auto started = startContainer();
    if (!started) {
      return endUnstarted(started.failure());
    }
    container_ = std::move(started).value();
    if (container_.changedOwners) {
      log_.say(Level::warn, "%s: starts slowly, because the kernel or the file system of %s cannot map ids in an overlay",
               plan_.name.c_str(), plan_.spec.root.c_str());
    }
    for (const Limit& limit : container_.loweredLimits) {
      log_.say(Level::warn, "%s: rlimits.%s is lowered to %llu, the most that this host gives to a container",
               plan_.name.c_str(), limit.name.c_str(), static_cast<unsigned long long>(limit.value));
    }
    status_.phase = Phase::running;
    status_.pid = container_.programPid;
    status_.startTime = startTimeOf(container_.programPid);
    if (auto done = openInside(); !done) {
      kernel::pidfdSendSignal(container_.pidfd.get(), SIGKILL);
      return endUnstarted(done.failure());
    }
    confineSelf();
    save();
    return watch();
  }

private:
  void report(const Failure& failure) {
    log_.say(Level::error, "%s: %s", plan_.name.c_str(), stellwerk::describe(failure).c_str());
  }

  void save() {
    if (auto done = writeStatus(stateDir_.get(), status_); !done) {
      report(done.failure()); // a full disk must not end the container
    }
  }

  // Call before save(), so that the output of a run exists by the time the status reports its exit.
  void saveOutput() {
    if (auto done = writeLastOutput(stateDir_.get(), output_.tail()); !done) {
      report(done.failure());
    }
    output_.forgetTail();
  }

  int lock() {
    lock_.reset(openat(stateDir_.get(), "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (lock_ && flock(lock_.get(), LOCK_EX | LOCK_NB) == 0) {
      return 0;
    }
    const bool taken = lock_ && errno == EWOULDBLOCK;
    report(Failure::of("lock", lock_ ? "flock" : "open", (plan_.stateDir + "/lock").c_str()));
    return taken ? kAlreadyRunning : kSetUpFailed;
  }

  OutputOwner programOutside() const noexcept {
    return {outsideId(plan_.spec.uidMap, plan_.spec.uid), outsideId(plan_.spec.gidMap, plan_.spec.gid)};
  }

  Result<Started> startContainer() {
    log_.say(Level::info, "Starting %s: %s", plan_.name.c_str(), plan_.spec.argv[0].c_str());
    memory_.open(plan_.spec.cgroups);
    auto secrets = plan_.secretsFile.empty() ? Result<Secrets>(Secrets{}) : takeSecrets(plan_.secretsFile);
    if (!secrets) {
      return secrets.failure();
    }
    if (auto done = lease_.open(plan_.leaseFiles); !done) {
      return done.failure();
    }
    applySecrets(secrets.value(), plan_.spec);
    if (plan_.searchesPath) {
      plan_.spec.programs = candidates(plan_.spec.argv[0], plan_.spec.env); // PATH may be a secret
    }
    Fd writing;
    if (plan_.interactive) {
      plan_.spec.stdio = {0, 1, 2};
    } else {
      if (auto done = output_.openFile(); !done) {
        return done.failure();
      }
      if (auto done = output_.openInstanceLog(); !done) {
        report(done.failure()); // the output is stored in the file above as well
      }
      auto pipe = output_.makePipe(programOutside());
      if (!pipe) {
        return pipe.failure();
      }
      writing = std::move(pipe).value();
      plan_.spec.stdio = {-1, writing.get(), writing.get()};
      if (!plan_.foreground) {
        output_.mark("Starting " + plan_.name);
      }
    }
    // Otherwise kill(0, …) of the program would reach the init. A command needs the group of its terminal.
    plan_.spec.ownSession = plan_.spec.overlayBytes && !plan_.foreground;
    auto started = start(plan_.spec);
    wipe(secrets.value(), plan_.spec);
    return started;
  }

  Result<Done> openInside() {
    if (plan_.output.insideFile.empty() || plan_.interactive) {
      return Done{};
    }
    // Only root may inspect the init; an ordinary user may inspect only the program.
    const pid_t pid = geteuid() == 0 ? container_.pid : container_.programPid;
    Fd root(open(("/proc/" + std::to_string(pid) + "/root").c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!root) {
      return Failure::of("open output", "open", "the container's root");
    }
    return output_.openInside(std::move(root));
  }

  void confineSelf() {
    Confinement confinement = {.writable = {plan_.stateDir},
                               .readable = {"/proc"},
                               .writableFolder = output_.insideFolder(),
                               .changesIds = !plan_.output.insideFile.empty()};
    // The instance log is in a folder below that of the output file.
    for (const std::string& file : {plan_.logFile, plan_.output.file}) {
      if (!file.empty()) {
        confinement.writable.push_back(folderOf(file));
      }
    }
    for (const std::string& file : plan_.leaseFiles) {
      confinement.readable.push_back(folderOf(file));
    }
    const auto confined = confine(confinement);
    if (!confined) {
      report(confined.failure()); // only a second line of defence, so the container keeps running
    } else if (!confined.value()) {
      log_.say(Level::debug, "%s: this kernel has no Landlock", plan_.name.c_str());
    }
  }

  int watch() {
    for (;;) {
      std::array<pollfd, 5> waiting = {{{.fd = signals_.get(), .events = POLLIN, .revents = 0},
                                        {.fd = output_.pipe(), .events = POLLIN, .revents = 0},
                                        {.fd = container_.restarts.get(), .events = POLLIN, .revents = 0},
                                        {.fd = container_.pidfd.get(), .events = POLLIN, .revents = 0},
                                        {.fd = lease_.timer(), .events = POLLIN, .revents = 0}}};
      outputOpen_ = outputOpen_ && output_.pipe() >= 0;
      waiting[1].fd = outputOpen_ ? output_.pipe() : -1;
      poll(waiting.data(), waiting.size(), timeoutMs());
      if (waiting[4].revents != 0) {
        followLease();
      }
      if (waiting[1].revents != 0) {
        outputOpen_ = output_.take();
      }
      if (waiting[2].revents != 0) {
        takeRestart();
      }
      if (waiting[0].revents != 0) {
        takeSignals();
      }
      if (waiting[3].revents != 0) {
        if (const auto reaped = tryReap(container_.pidfd.get(), inPlace() ? -1 : container_.programStatus.get())) {
          takeEndings();
          return end(lastEnding_.value_or(reaped->ending));
        }
      }
      killWhenDue();
    }
  }

  bool inPlace() const noexcept { return plan_.spec.restartAfterMs.has_value(); }

  int timeoutMs() const noexcept {
    if (!stop_.termSeen || stop_.killed) {
      return -1;
    }
    const std::uint64_t now = clockMs(CLOCK_MONOTONIC);
    return now < stop_.deadlineMs ? static_cast<int>(stop_.deadlineMs - now) : 0;
  }

  void takeSignals() {
    signalfd_siginfo info;
    while (read(signals_.get(), &info, sizeof info) == static_cast<ssize_t>(sizeof info)) {
      switch (static_cast<int>(info.ssi_signo)) {
      case SIGTERM:
        askToStop();
        break;
      case SIGINT:
        // Sent by a terminal, so the program received it too. Its end is what the user asked for.
        stop_.interrupted = true;
        break;
      case SIGUSR1:
        log_.reopen();
        output_.reopen();
        break;
      default:
        break;
      }
    }
  }

  void askToStop() {
    if (stop_.termSeen) {
      return;
    }
    stop_.termSeen = true;
    stop_.deadlineMs = clockMs(CLOCK_MONOTONIC) + plan_.killTimeoutMs;
    status_.phase = Phase::stopping;
    save();
    kernel::pidfdSendSignal(container_.pidfd.get(), SIGTERM);
  }

  // SIGKILL comes before any write, because a disk may hang.
  void followLease() {
    const Lease::Due due = lease_.check();
    if (due == Lease::Due::nothing) {
      return;
    }
    if (due == Lease::Due::kill) {
      kernel::pidfdSendSignal(container_.pidfd.get(), SIGKILL);
    }
    askToStop();
    const char* const action = due == Lease::Due::kill ? "killed" : "stopped";
    log_.say(Level::warn, "%s: %s, because the lease of its volume has ended", plan_.name.c_str(), action);
    output_.mark("Process " + plan_.name + " is " + action + ", because the lease of its volume has ended");
  }

  void killWhenDue() {
    if (!stop_.termSeen || stop_.killed || clockMs(CLOCK_MONOTONIC) < stop_.deadlineMs) {
      return;
    }
    stop_.killed = true;
    log_.say(Level::warn, "%s: still running %llu ms after %s, killed", plan_.name.c_str(),
             static_cast<unsigned long long>(plan_.killTimeoutMs), signalText(plan_.spec.stopSignal).c_str());
    kernel::pidfdSendSignal(container_.pidfd.get(), SIGKILL);
  }

  // Handles the exits of the container's programs that the init reports.
  void takeEndings() {
    if (!inPlace()) {
      return;
    }
    const int fd = container_.programStatus.get();
    fcntl(fd, F_SETFL, O_NONBLOCK);
    int status = 0;
    while (read(fd, &status, sizeof status) == static_cast<ssize_t>(sizeof status)) {
      lastEnding_ = endingOf(status);
    }
  }

  void takeRestart() {
    const auto program = takeHello(container_.restarts.get());
    if (!program && (program.failure().error == EAGAIN || program.failure().error == EPIPE)) {
      if (program.failure().error == EPIPE) {
        container_.restarts.reset();
      }
      return;
    }
    takeEndings();
    if (!program) {
      report(program.failure());
      return;
    }
    const std::string how = lastEnding_ ? describe(*lastEnding_) : "ended";
    log_.say(Level::error, "Process %s %s, started again in its container", plan_.name.c_str(), how.c_str());
    output_.mark("Process " + plan_.name + " " + how + ", started again");
    saveOutput();
    status_.restarts++;
    status_.pid = program.value();
    status_.startTime = startTimeOf(program.value());
    status_.startedAtMs = clockMs(CLOCK_REALTIME);
    status_.exitCode = lastEnding_ ? lastEnding_->exitCode : std::nullopt;
    status_.signal = lastEnding_ ? lastEnding_->signal : std::nullopt;
    status_.oomKills = memory_.oomKills();
    save();
  }

  int endUnstarted(const Failure& failure) {
    output_.drain();
    saveOutput();
    report(failure);
    status_.phase = Phase::ended;
    status_.endedAtMs = clockMs(CLOCK_REALTIME);
    status_.failure = &failure;
    save();
    return kSetUpFailed;
  }

  int end(const Ending& ending) {
    output_.drain();
    saveOutput();
    status_.phase = Phase::ended;
    status_.endedAtMs = clockMs(CLOCK_REALTIME);
    status_.exitCode = ending.exitCode;
    status_.signal = ending.signal;
    status_.killed = stop_.killed;
    status_.stopped = stop_.termSeen;
    status_.oomKills = memory_.oomKills();
    if (status_.oomKills > 0) {
      status_.memoryPressure = memory_.pressure();
    }
    save();
    const int code = exitCodeOf(ending);
    tellEnd(ending, code);
    if (plan_.foreground && code != kHadToBeKilled) {
      return ending.signal ? 128 + *ending.signal : ending.exitCode.value_or(kAbnormal);
    }
    return code;
  }

  void tellEnd(const Ending& ending, int code) {
    const std::uint64_t seconds = (status_.endedAtMs - std::min(status_.startedAtMs, status_.endedAtMs)) / kMsPerSecond;
    const std::string text = "Process " + plan_.name + " " + describe(ending) +
                             (status_.oomKills > 0 ? ", out of memory" : "") + ", uptime " + std::to_string(seconds) +
                             "s";
    log_.say(code == kStopped ? Level::info : Level::error, "%s", text.c_str());
    if (plan_.foreground) {
      return;
    }
    if (stop_.killed) {
      output_.mark("Process " + plan_.name + " did not end within " + durationText(plan_.killTimeoutMs) + " after " +
                   signalText(plan_.spec.stopSignal) + " and was killed");
    }
    output_.mark(text);
  }

  int exitCodeOf(const Ending& ending) const {
    if (stop_.killed) {
      return kHadToBeKilled;
    }
    const auto& normal = plan_.normalExitCodes;
    const bool wanted = stop_.termSeen || stop_.interrupted || ending.signal == SIGTERM ||
                        (ending.exitCode && std::find(normal.begin(), normal.end(), *ending.exitCode) != normal.end());
    return wanted ? kStopped : kAbnormal;
  }

  Plan& plan_;
  Log log_;
  Output output_;
  MemoryEvents memory_;
  Lease lease_;
  Fd stateDir_;
  Fd lock_;
  Fd signals_;
  Started container_;
  Status status_;
  StopRequest stop_;
  std::optional<Ending> lastEnding_;
  bool outputOpen_ = true;
};

} // namespace

int supervise(Plan& plan) { return Supervisor(plan).run(); }

} // namespace stellwerk::knot
