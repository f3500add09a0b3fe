// knot --plan FILE: the parent process of exactly one container. It keeps running if the tree that started it ends.
// knot --exec FILE PID START-TIME: runs a further program in the container of that plan and that knot (session.hpp).
#include "base/failure_text.hpp"
#include "base/fd.hpp"
#include "container/isolation/apparmor.hpp"
#include "knot/memory_copy.hpp"
#include "knot/plan.hpp"
#include "knot/read_file.hpp"
#include "knot/session.hpp"
#include "knot/supervise.hpp"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <sys/socket.h>

namespace {

// Descriptors 0, 1 and 2 must be in use. Otherwise files that we open would get these numbers.
void fillStandardStreams() {
  int fd = open("/dev/null", O_RDWR);
  while (fd >= 0 && fd < 3) {
    fd = dup(fd);
  }
  if (fd >= 0) {
    close(fd);
  }
}

// Sends an error response if the session cannot start. The tree leaves the response to this process.
int refuse(const stellwerk::Fd& client, const std::string& reason) {
  const std::string answer = "HTTP/1.1 500 Internal Server Error\r\nconnection: close\r\n\r\n" + reason + "\n";
  send(client.get(), answer.data(), answer.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  return stellwerk::knot::kSetUpFailed;
}

// Descriptor 0 is the client, 3 a pipe with the secrets, see secrets.hpp.
int execute(char** words) {
  using namespace stellwerk;
  if (auto done = knot::continueInMemory(words); !done) {
    return refuse(Fd(fcntl(0, F_DUPFD_CLOEXEC, 4)), describe(done.failure()));
  }
  const Fd secrets(3);
  Fd client(fcntl(0, F_DUPFD_CLOEXEC, 4));
  if (geteuid() == 0) {
    setgroups(0, nullptr); // whatever happens later, no program in the container gets the groups of the tree
  }
  std::string text;
  if (!knot::readFile(words[2], text)) {
    return refuse(client, std::string("read plan: ") + strerror(errno));
  }
  auto plan = knot::decodePlan(text);
  if (const auto* problem = std::get_if<std::string>(&plan)) {
    return refuse(client, *problem);
  }
  auto& decoded = std::get<knot::Plan>(plan);
  std::string entries;
  if (!knot::readAll(secrets, entries)) {
    return refuse(client, std::string("read secrets: ") + strerror(errno));
  }
  const knot::KnotIdentity knot = {.pid = static_cast<pid_t>(strtol(words[3], nullptr, 10)),
                                   .startTime = strtoull(words[4], nullptr, 10)};
  return knot::runSession(decoded, knot, std::move(client), knot::decodeSecrets(entries));
}

} // namespace

int main(int count, char** words) {
  const bool executes = count == 5 && strcmp(words[1], "--exec") == 0;
  if (!executes && (count != 3 || strcmp(words[1], "--plan") != 0)) {
    fputs("usage: knot --plan FILE\n", stderr);
    return stellwerk::knot::kSetUpFailed;
  }
  fillStandardStreams();
  signal(SIGHUP, SIG_IGN);
  signal(SIGPIPE, SIG_IGN);
  stellwerk::leaveHostProfiles();
  if (executes) {
    return execute(words);
  }
  std::string text;
  if (!stellwerk::knot::readFile(words[2], text)) {
    fprintf(stderr, "knot: read plan: open: %s: %s\n", words[2], strerror(errno));
    return stellwerk::knot::kSetUpFailed;
  }
  auto plan = stellwerk::knot::decodePlan(text);
  if (const auto* problem = std::get_if<std::string>(&plan)) {
    fprintf(stderr, "knot: %s\n", problem->c_str());
    return stellwerk::knot::kSetUpFailed;
  }
  auto& decoded = std::get<stellwerk::knot::Plan>(plan);
  if (!decoded.foreground) {
    setsid(); // fails if this process already leads a group; it then gets no signals from the tree's terminal either
  }
  return stellwerk::knot::supervise(decoded);
}
