#include "container/process/spawn.hpp"

#include "container/kernel.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>

namespace stellwerk {
namespace {

constexpr const char* kSpawnStep = "start a program";

struct SpawnSettings {
  SpawnSettings() {
    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_init(&attributes);
    sigset_t signals;
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes, &signals);
    // sigfillset(3) omits the two internal signals of glibc, which the child would then ignore.
    memset(&signals, 0xff, sizeof signals);
    posix_spawnattr_setsigdefault(&attributes, &signals);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  }
  SpawnSettings(const SpawnSettings&) = delete;
  SpawnSettings& operator=(const SpawnSettings&) = delete;
  ~SpawnSettings() {
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
  }

  posix_spawn_file_actions_t actions;
  posix_spawnattr_t attributes;
};

Result<pid_t> spawnWith(char* const* argv, std::span<const int> fds) {
  SpawnSettings settings;
  std::vector<Fd> copies;
  int error = 0;
  for (std::size_t index = 0; index < fds.size() && error == 0; index++) {
    // The copies are above all targets, so that no dup2 overwrites the source of a later one.
    const Fd& copy = copies.emplace_back(fcntl(fds[index], F_DUPFD_CLOEXEC, static_cast<int>(fds.size()) + 1));
    if (!copy) {
      return Failure::of(kSpawnStep, "fcntl", argv[0]);
    }
    error = posix_spawn_file_actions_adddup2(&settings.actions, copy.get(), static_cast<int>(index) + 1);
  }
  pid_t pid = 0;
  char* const environment[] = {nullptr};
  error = error != 0 ? error : posix_spawn_file_actions_addopen(&settings.actions, 0, "/dev/null", O_RDONLY, 0);
  error = error != 0 ? error : posix_spawn_file_actions_addchdir_np(&settings.actions, "/");
  error = error != 0 ? error : posix_spawn(&pid, argv[0], &settings.actions, &settings.attributes, argv, environment);
  if (error != 0) {
    return Failure::of(kSpawnStep, "posix_spawn", argv[0], error);
  }
  return pid;
}

} // namespace

Result<SpawnedProgram> spawnDetached(std::vector<std::string> words, std::span<const int> fds) {
  std::vector<char*> argv;
  for (std::string& word : words) {
    argv.push_back(word.data());
  }
  argv.push_back(nullptr);
  const auto pid = spawnWith(argv.data(), fds);
  if (!pid) {
    return pid.failure();
  }
  Fd pidfd(kernel::pidfdOpen(pid.value()));
  if (!pidfd) {
    const Failure failure = Failure::of(kSpawnStep, "pidfd_open", argv[0]);
    // Nobody could wait for it.
    kill(pid.value(), SIGKILL);
    waitpid(pid.value(), nullptr, 0);
    return failure;
  }
  return SpawnedProgram{.pid = pid.value(), .pidfd = std::move(pidfd)};
}

} // namespace stellwerk
