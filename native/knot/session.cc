#include "knot/session.hpp"

#include "base/clock.hpp"
#include "base/failure_text.hpp"
#include "container/process/ending.hpp"
#include "container/isolation/identity.hpp"
#include "container/spec_words.hpp"
#include "container/start.hpp"
#include "knot/frames.hpp"
#include "knot/terminal.hpp"

#include <algorithm>
#include <charconv>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <signal.h>

namespace stellwerk::knot {
namespace {

constexpr std::size_t kBlock = 16 * 1024;
// An agent sends the request immediately after the connection is open.
constexpr std::uint64_t kRequestMs = 10'000;
// Between SIGHUP and SIGKILL if the client has gone.
constexpr std::uint64_t kHangUpMs = 2'000;
// Background processes may keep the output open. The program's own output arrives within this time after its exit.
constexpr int kQuietMs = 100;
constexpr std::size_t kMostAfterEnd = 1024 * 1024;
// Time allowed for a slow client to read the remaining output.
constexpr std::uint64_t kFarewellMs = 30'000;
constexpr char kEndOfTransmission = 4; // VEOF of a terminal, termios(3)

std::uint64_t steadyMs() noexcept { return clockMs(CLOCK_MONOTONIC); }

void setNonBlocking(int fd) noexcept { fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK); }

template <class Number> std::optional<Number> numberOf(std::string_view text) {
  Number value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

struct Pipe {
  Fd read;
  Fd write;
};

Result<Pipe> openPipe() {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) {
    return Failure::of("prepare", "pipe2");
  }
  return Pipe{Fd(ends[0]), Fd(ends[1])};
}

class Session {
public:
  Session(const Plan& plan, const Secrets& secrets, Fd&& client) : plan_(plan), secrets_(secrets), client_(std::move(client)) {}

  int run(const KnotIdentity& knot) {
    client_.sendBytes("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: stellwerk-exec\r\n\r\n");
    const auto first = awaitRequest();
    if (!first) {
      return 1;
    }
    auto request = decodeRequest(first->payload);
    if (const auto* problem = std::get_if<std::string>(&request)) {
      return refuse(*problem);
    }
    if (auto done = startProgram(std::get<Request>(request), knot); !done) {
      return refuse(stellwerk::describe(done.failure()));
    }
    serve();
    return 0;
  }

private:
  std::optional<Frame> awaitRequest() {
    const std::uint64_t until = steadyMs() + kRequestMs;
    for (std::uint64_t now = steadyMs(); client_.isOpen() && now < until; now = steadyMs()) {
      pollfd waiting = {.fd = client_.fd(), .events = POLLIN, .revents = 0};
      poll(&waiting, 1, static_cast<int>(until - now));
      client_.receive();
      if (auto frame = client_.next()) {
        return frame->kind == 's' ? frame : std::nullopt;
      }
    }
    return std::nullopt;
  }

  int refuse(const std::string& reason) {
    client_.send('f', reason);
    sayFarewell();
    return 1;
  }

  Result<Done> startProgram(const Request& request, const KnotIdentity& knot) {
    auto entrance = openEntrance(knot, plan_.spec);
    if (!entrance) {
      return entrance.failure();
    }
    Spec spec = insideOf(plan_.spec, entrance.value());
    spec.argv = request.argv;
    applySecrets(secrets_, spec);
    spec.programs = candidates(request.argv[0], spec.env);
    std::array<Fd, 3> given;
    auto done = request.terminal ? openTerminalFor(request, entrance.value().root.get(), spec, given) : openPipes(given);
    if (!done) {
      return done;
    }
    spec.stdio = {given[0].get(), given[1].get(), given[2].get()};
    if (request.terminal) {
      spec.stdio = {given[0].get(), given[0].get(), given[0].get()};
      spec.terminal = given[0].get();
    }
    auto started = start(spec);
    if (!started) {
      return started.failure();
    }
    program_ = std::move(started).value();
    return Done{};
  }

  Result<Done> openTerminalFor(const Request& request, int root, Spec& spec, std::array<Fd, 3>& given) {
    const Spec& container = plan_.spec;
    auto opened = openTerminal(root, outsideId(container.uidMap, container.uid), outsideId(container.gidMap, container.gid),
                               {.columns = request.columns, .rows = request.rows});
    if (!opened) {
      return opened.failure();
    }
    std::erase_if(spec.env, [](const std::string& variable) { return variable.starts_with("TERM="); });
    spec.env.push_back("TERM=" + request.terminalType);
    output_[0] = std::move(opened.value().master);
    given[0] = std::move(opened.value().slave);
    hasTerminal_ = true;
    return Done{};
  }

  Result<Done> openPipes(std::array<Fd, 3>& given) {
    for (std::size_t index = 0; index < 3; index++) {
      auto pipe = openPipe();
      if (!pipe) {
        return pipe.failure();
      }
      Pipe ends = std::move(pipe).value();
      given[index] = std::move(index == 0 ? ends.read : ends.write);
      Fd& own = index == 0 ? input_ : output_[index - 1];
      own = std::move(index == 0 ? ends.write : ends.read);
      setNonBlocking(own.get());
    }
    return Done{};
  }

  int inputFd() const noexcept { return hasTerminal_ ? output_[0].get() : input_.get(); }
  bool hasOutput() const noexcept { return output_[0] || output_[1]; }
  bool mayRead() const noexcept { return untaken_ < kWindow && !client_.mustWrite(); }

  void serve() {
    takeMessages(); // data that arrived with the request causes no further event
    while (client_.isOpen() && !(ended_ && !hasOutput())) {
      const short reading = mayRead() ? POLLIN : 0;
      const bool writes = !pending_.empty() && inputFd() >= 0;
      std::array<pollfd, 5> waiting = {{
          {.fd = client_.fd(), .events = static_cast<short>(POLLIN | (client_.mustWrite() ? POLLOUT : 0)), .revents = 0},
          {.fd = reading != 0 ? output_[0].get() : -1, .events = reading, .revents = 0},
          {.fd = reading != 0 ? output_[1].get() : -1, .events = reading, .revents = 0},
          {.fd = writes ? inputFd() : -1, .events = POLLOUT, .revents = 0},
          {.fd = ended_ ? -1 : program_.pidfd.get(), .events = POLLIN, .revents = 0},
      }};
      const int ready = poll(waiting.data(), waiting.size(), ended_ && mayRead() ? kQuietMs : -1);
      if (ready == 0) {
        break;
      }
      takeMessages();
      client_.flush();
      for (std::size_t index = 0; index < 2; index++) {
        if (waiting[index + 1].revents != 0) {
          passOutput(index);
        }
      }
      if (waiting[3].revents != 0) {
        passInput();
      }
      if (!ended_ && waiting[4].revents != 0) {
        reap();
      }
    }
    if (!ended_) {
      hangUp();
    } else if (client_.isOpen()) {
      client_.send('x', ending_.signal ? "signal " + std::to_string(*ending_.signal)
                                       : "exit " + std::to_string(ending_.exitCode.value_or(0)));
      sayFarewell();
    }
  }

  void takeMessages() {
    client_.receive();
    while (auto frame = client_.next()) {
      const std::string_view payload = frame->payload;
      if (frame->kind == 'i') {
        takeInput(payload);
      } else if (frame->kind == 'a') {
        untaken_ -= std::min(untaken_, numberOf<std::size_t>(payload).value_or(0));
      } else if (frame->kind == 'k') {
        signalProgram(numberOf<int>(payload).value_or(0));
      } else if (frame->kind == 'w' && hasTerminal_ && output_[0]) {
        WordReader reader(payload);
        const auto columns = reader.number<unsigned short>();
        const auto rows = reader.number<unsigned short>();
        if (reader.problem().empty()) {
          resize(output_[0].get(), {.columns = columns, .rows = rows});
        }
      }
    }
  }

  void takeInput(std::string_view bytes) {
    inputEnds_ = inputEnds_ || bytes.empty();
    if (inputFd() < 0) {
      client_.send('a', std::to_string(bytes.size())); // the program has stopped reading, so do not block the client
      return;
    }
    pending_.append(bytes);
    if (pending_.size() > kWindow) {
      signalProgram(SIGHUP); // protocol violation
      pending_.clear();
    }
    if (bytes.empty() && hasTerminal_) {
      pending_ += kEndOfTransmission;
    }
    passInput();
  }

  void passInput() {
    if (!pending_.empty()) {
      const ssize_t written = write(inputFd(), pending_.data(), pending_.size());
      if (written < 0 && errno != EAGAIN && errno != EINTR) {
        client_.send('a', std::to_string(pending_.size()));
        pending_.clear();
        input_.reset();
      } else if (written > 0) {
        client_.send('a', std::to_string(written));
        pending_.erase(0, static_cast<std::size_t>(written));
      }
    }
    if (inputEnds_ && pending_.empty()) {
      input_.reset();
    }
  }

  void passOutput(std::size_t index) {
    char block[kBlock];
    const ssize_t got = read(output_[index].get(), block, sizeof block);
    if (got > 0) {
      const auto size = static_cast<std::size_t>(got);
      untaken_ += size;
      afterEnd_ += ended_ ? size : 0;
      client_.send(index == 0 ? 'o' : 'e', {block, size});
    }
    // A terminal without programs gives EIO.
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR) || afterEnd_ > kMostAfterEnd) {
      output_[index].reset();
    }
  }

  void reap() {
    if (const auto reaped = tryReap(program_.pidfd.get(), -1)) {
      ending_ = reaped->ending;
      ended_ = true;
    }
  }

  // Signals the whole group, as a terminal does. The program's pid cannot be reused until it is reaped.
  void signalProgram(int signal) {
    if (!ended_ && signal > 0 && signal < NSIG) {
      kill(-program_.programPid, signal);
    }
  }

  void hangUp() {
    signalProgram(SIGHUP);
    signalProgram(SIGCONT); // a stopped program could not end
    for (Fd& each : output_) {
      each.reset();
    }
    input_.reset();
    awaitEnd();
    signalProgram(SIGKILL); // also for the rest of its group
    awaitEnd();
    reap(); // pid 1 of the host may not reap orphans
  }

  void awaitEnd() const {
    pollfd waiting = {.fd = program_.pidfd.get(), .events = POLLIN, .revents = 0};
    const std::uint64_t until = steadyMs() + kHangUpMs;
    for (std::uint64_t now = steadyMs(); now < until && waiting.revents == 0; now = steadyMs()) {
      poll(&waiting, 1, static_cast<int>(until - now));
    }
  }

  // Waits until the client has read everything. Closing earlier would lose data in transit.
  void sayFarewell() {
    const std::uint64_t until = steadyMs() + kFarewellMs;
    for (std::uint64_t now = steadyMs(); client_.mustWrite() && now < until; now = steadyMs()) {
      pollfd waiting = {.fd = client_.fd(), .events = POLLOUT, .revents = 0};
      poll(&waiting, 1, static_cast<int>(until - now));
      client_.flush();
    }
    // The client closes first. Otherwise a late acknowledgement fails with EPIPE, and it drops the unread exit status.
    shutdown(client_.fd(), SHUT_WR);
    for (std::uint64_t now = steadyMs(); client_.isOpen() && now < until; now = steadyMs()) {
      pollfd waiting = {.fd = client_.fd(), .events = POLLIN, .revents = 0};
      poll(&waiting, 1, static_cast<int>(until - now));
      client_.receive();
      while (client_.next()) {
      }
    }
  }

  const Plan& plan_;
  const Secrets& secrets_;
  Connection client_;
  Started program_;
  Ending ending_;
  std::array<Fd, 2> output_; // with a terminal: its master, then an unused entry
  Fd input_;                 // without a terminal
  std::string pending_;      // input that the program has not read
  std::size_t untaken_ = 0;  // output that the client has not acknowledged
  std::size_t afterEnd_ = 0;
  bool hasTerminal_ = false;
  bool inputEnds_ = false;
  bool ended_ = false;
};

} // namespace

std::variant<Request, std::string> decodeRequest(std::string_view words) {
  Request request;
  WordReader reader(words);
  while (const auto key = reader.key()) {
    if (*key == "argv") {
      request.argv.push_back(reader.text());
    } else if (*key == "terminal") {
      request.terminal = true;
      request.columns = reader.number<unsigned short>();
      request.rows = reader.number<unsigned short>();
      request.terminalType = reader.text();
    } else {
      reader.fail("", "unknown word");
    }
    if (!reader.problem().empty()) {
      return "request: " + reader.problem();
    }
  }
  if (request.argv.empty() || request.argv[0].empty()) {
    return "request: argv: the program is missing";
  }
  return request;
}

int runSession(const Plan& plan, const KnotIdentity& knot, Fd&& client, const Secrets& secrets) {
  return Session(plan, secrets, std::move(client)).run(knot);
}

} // namespace stellwerk::knot
