#include "knot/session.hpp"

#include "base/failure_text.hpp"
#include "container/process/ending.hpp"
#include "container/start.hpp"
#include "knot/frames.hpp"
#include "knot/status.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

using namespace stellwerk;
using namespace stellwerk::knot;

namespace {

std::string words(std::initializer_list<std::string_view> all) {
  std::string text;
  for (const std::string_view word : all) {
    text.append(text.empty() ? "" : std::string(1, '\0')).append(word);
  }
  return text;
}

TEST(Frames, AreTakenWhenTheyAreComplete) {
  std::string bytes = encodeFrame('i', "hello") + encodeFrame('k', "") + "x";
  std::string arrived;
  bool broken = false;
  std::vector<Frame> frames;
  for (const char byte : bytes) {
    arrived += byte;
    while (auto frame = takeFrame(arrived, broken)) {
      frames.push_back(*frame);
    }
  }
  ASSERT_EQ(frames.size(), 2u);
  EXPECT_EQ(frames[0].kind, 'i');
  EXPECT_EQ(frames[0].payload, "hello");
  EXPECT_EQ(frames[1].kind, 'k');
  EXPECT_EQ(arrived, "x");
  EXPECT_FALSE(broken);
}

TEST(Frames, ThatAreTooLongEndTheConnection) {
  std::string bytes = "i\xff\xff\xff\xff";
  bool broken = false;
  EXPECT_FALSE(takeFrame(bytes, broken));
  EXPECT_TRUE(broken);
}

TEST(Request, NamesAProgramAndPerhapsATerminal) {
  const auto read = decodeRequest(words({"argv", "ls", "argv", "-l", "terminal", "100", "40", "xterm"}));
  const auto& request = std::get<Request>(read);
  EXPECT_EQ(request.argv, (std::vector<std::string>{"ls", "-l"}));
  EXPECT_TRUE(request.terminal);
  EXPECT_EQ(request.columns, 100);
  EXPECT_EQ(request.rows, 40);
  EXPECT_EQ(request.terminalType, "xterm");
  EXPECT_EQ(std::get<std::string>(decodeRequest("")), "request: argv: the program is missing");
  EXPECT_EQ(std::get<std::string>(decodeRequest(words({"argv", "a", "uid", "0"}))), "request: uid: unknown word");
  EXPECT_EQ(std::get<std::string>(decodeRequest(words({"terminal", "x"}))), "request: terminal x: not a number in range");
}

TEST(Program, IsSearchedInThePathOfTheContainer) {
  EXPECT_EQ(candidates("sh", {"PATH=/a::/b"}), (std::vector<std::string>{"/a/sh", "./sh", "/b/sh"}));
  EXPECT_EQ(candidates("./sh", {"PATH=/a"}), std::vector<std::string>{"./sh"});
  EXPECT_EQ(candidates("sh", {}).back(), "/bin/sh");
}

// The test starts a container itself and acts as its knot.
class InContainer : public testing::Test {
protected:
  void SetUp() override {
    plan_.stateDir = "/nowhere";
    Spec& spec = plan_.spec;
    spec.argv = {"/bin/sleep", "1000"};
    spec.env = {"PATH=/usr/bin:/bin", "COLOUR=green", "LISTEN_FDS=1"};
    spec.cwd = "/usr";
    spec.namespaces = {.user = true, .mount = true, .pid = true, .ipc = true, .uts = true};
    spec.hostname = "inside";
    spec.uidMap = {{7, geteuid(), 1}};
    spec.gidMap = {{7, getegid(), 1}};
    spec.uid = 7;
    spec.gid = 7;
    spec.limits = {{.name = "nofile", .value = 123}};
    spec.init = true;
    spec.dieWithStarter = true;
    auto started = start(spec);
    ASSERT_TRUE(started) << stellwerk::describe(started.failure());
    container_ = std::move(started).value();
  }

  void TearDown() override {
    if (container_.pidfd) {
      kill(container_.pid, SIGKILL);
      waitpid(container_.pid, nullptr, 0);
    }
  }

  // Starts a session in a process of its own, as the tree does. Returns the client's end.
  int open(std::string_view request) {
    int pair[2] = {-1, -1};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    const KnotIdentity self = {.pid = getpid(), .startTime = startTimeOf(getpid())};
    session_ = fork();
    if (session_ == 0) {
      close(pair[0]);
      _exit(runSession(plan_, self, Fd(pair[1])));
    }
    close(pair[1]);
    const std::string first = encodeFrame('s', request);
    EXPECT_EQ(write(pair[0], first.data(), first.size()), static_cast<ssize_t>(first.size()));
    return pair[0];
  }

  struct Told {
    std::string output;
    std::string errors;
    std::string end;
  };

  // Reads until the session ends, and takes all output.
  Told readAll(int client) {
    std::string bytes;
    char block[4096];
    for (ssize_t got = read(client, block, sizeof block); got > 0; got = read(client, block, sizeof block)) {
      bytes.append(block, static_cast<std::size_t>(got));
    }
    close(client);
    waitpid(session_, nullptr, 0);
    const std::size_t head = bytes.find("\r\n\r\n");
    EXPECT_TRUE(bytes.starts_with("HTTP/1.1 101 "));
    bytes.erase(0, head + 4);
    Told told;
    bool broken = false;
    while (auto frame = takeFrame(bytes, broken)) {
      if (frame->kind == 'o') {
        told.output += frame->payload;
      } else if (frame->kind == 'e') {
        told.errors += frame->payload;
      } else if (frame->kind != 'a') {
        told.end = frame->kind + frame->payload;
      }
    }
    return told;
  }

  Plan plan_;
  Started container_;
  pid_t session_ = -1;
};

TEST_F(InContainer, AProgramHasItsIdentityAndLimits) {
  const char* script = "id -u; hostname; pwd; ulimit -n; echo $COLOUR$LISTEN_FDS; "
                       "grep -E 'CapBnd|NoNewPrivs|Seccomp:' /proc/self/status; echo wrong >&2; exit 9";
  const Told told = readAll(open(words({"argv", "sh", "argv", "-c", "argv", script})));
  EXPECT_EQ(told.output, "7\ninside\n/usr\n123\ngreen\nCapBnd:\t0000000000000000\nNoNewPrivs:\t1\nSeccomp:\t2\n");
  EXPECT_EQ(told.errors, "wrong\n");
  EXPECT_EQ(told.end, "xexit 9");
}

TEST_F(InContainer, AProgramIsInItsNamespaces) {
  const std::string own = "/proc/" + std::to_string(container_.pid) + "/ns/";
  const Told told = readAll(open(words({"argv", "sh", "argv", "-c", "argv",
                                        "readlink /proc/self/ns/user /proc/self/ns/ipc /proc/self/ns/uts"})));
  std::string expected;
  for (const char* name : {"user", "ipc", "uts"}) {
    char target[64] = {};
    ASSERT_GT(readlink((own + name).c_str(), target, sizeof target - 1), 0);
    expected += std::string(target) + "\n";
  }
  EXPECT_EQ(told.output, expected);
}

TEST_F(InContainer, AProgramThatIsMissingIsNamed) {
  EXPECT_EQ(readAll(open(words({"argv", "nothing"}))).end, "fexecute: execve: nothing: No such file or directory");
}

TEST_F(InContainer, ASignalEndsTheProgramAndIsReported) {
  const int client = open(words({"argv", "sleep", "argv", "1000"}));
  // It is read when the program has been started.
  const std::string signal = encodeFrame('k', "15");
  ASSERT_EQ(write(client, signal.data(), signal.size()), static_cast<ssize_t>(signal.size()));
  EXPECT_EQ(readAll(client).end, "xsignal 15");
}

TEST_F(InContainer, AProgramEndsWithItsClient) {
  const int client = open(words({"argv", "sh", "argv", "-c", "argv", "trap '' HUP; echo pid $$.; sleep 1000"}));
  std::string told;
  for (char letter = 0; letter != '.' && read(client, &letter, 1) == 1;) {
    told += letter;
    letter = told.find("pid ") == std::string::npos ? '\0' : letter; // the answer to the request has dots too
  }
  close(client);
  EXPECT_EQ(waitpid(session_, nullptr, 0), session_);
  const std::string pid = told.substr(told.find("pid ") + 4);
  const std::string look = "kill -0 " + pid.substr(0, pid.size() - 1) + " 2> /dev/null";
  EXPECT_EQ(readAll(open(words({"argv", "sh", "argv", "-c", "argv", look}))).end, "xexit 1");
}

} // namespace
