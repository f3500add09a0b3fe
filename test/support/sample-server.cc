// The HTTP server of the sample project. sample.ts describes its settings and paths.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>
#include <thread>

namespace {

using std::string;

struct Socket {
  explicit Socket(int given = socket(AF_INET, SOCK_STREAM, 0)) : fd(given) {}
  Socket(const Socket&) = delete;
  ~Socket() { close(fd); }
  const int fd;
};

struct Answer {
  int status;
  string body;
  string headers = "";
};

string setting(const string& name, const string& fallback = "") {
  const char* value = getenv(name.c_str());
  return value == nullptr ? fallback : value;
}

int number(const string& text) { return atoi(text.c_str()); }
void sleepMs(int ms) { std::this_thread::sleep_for(std::chrono::milliseconds(ms)); }

bool writeAll(int fd, const string& text) {
  for (size_t at = 0; at < text.size();) {
    const ssize_t count = write(fd, text.data() + at, text.size() - at);
    if (count <= 0) return false;
    at += count;
  }
  return true;
}

bool readMore(int fd, string& input) {
  char bytes[16384];
  const ssize_t count = read(fd, bytes, sizeof bytes);
  if (count > 0) input.append(bytes, count);
  return count > 0;
}

void say(const string& line) { writeAll(STDOUT_FILENO, line + "\n"); }

// The text between `start`, in any case, and the next of the characters `ends`.
string after(const string& text, const string& start, const char* ends) {
  const char* found = strcasestr(text.c_str(), start.c_str());
  return found == nullptr ? "" : string(found + start.size(), strcspn(found + start.size(), ends));
}

sockaddr_in addressOf(const string& ip, int port) { return {AF_INET, htons(port), {inet_addr(ip.c_str())}, {}}; }

// `target` is IP:PORT, or NAME for the variables NAME_HOST and NAME_PORT.
string tryConnection(string target) {
  if (target.find(':') == string::npos) target = setting(target + "_HOST") + ":" + setting(target + "_PORT");
  const sockaddr_in address = addressOf(after(target, "", ":"), number(after(target, ":", "")));
  // With SO_SNDTIMEO, connect(2) reports a timeout even for an open connection if the thread gets a processor too late.
  const Socket peer(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0));
  int error = connect(peer.fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    pollfd wait{peer.fd, POLLOUT, 0};
    if (poll(&wait, 1, 2000) != 1) return "timeout";
    socklen_t size = sizeof error;
    getsockopt(peer.fd, SOL_SOCKET, SO_ERROR, &error, &size);
  }
  return error == 0 ? "connected" : strerror(error);
}

Answer answer(const string& head) {
  const string target = after(head, " ", " "), path = after(target, "", "?");
  const string id = after(target, "id=", "&"), needs = setting("NEEDS");
  if (!id.empty() && setting("QUIET").empty()) say(after(head, "", " ") + " " + id);
  sleepMs(number(after(target, "ms=", "&")));
  if (path == "/exit") _exit(1);
  if (path == "/metrics") return {200, "# TYPE orders_open gauge\norders_open{shop=\"<b>north\"} 21\n"};
  if (path == "/headers") return {200, head};
  if (path == "/connect") return {200, tryConnection(after(target, "to=", "&"))};
  if (path == "/environ") {
    string all;
    for (char** each = environ; *each != nullptr; each++) all += string(*each) + "\n";
    return {200, all};
  }
  if (access("/tmp/down", F_OK) == 0) return {500, setting("VERSION")};
  if (const string result = needs.empty() ? "connected" : tryConnection(needs); result != "connected")
    return {500, setting("VERSION"), "X-Failure: " + setting("LITHOS_NAME") + " to " + needs + ": " + result + "\r\n"};
  if (path != "/health" && access("/tmp/broken", F_OK) == 0) return {500, setting("VERSION")};
  if (path != "/health" && access("/tmp/slow", F_OK) == 0) sleepMs(600);
  const int status = path == "/health" ? 200 : number(setting("STATUS", "200"));
  if (status >= 500) say("error: cannot answer " + path);
  return {status, setting("VERSION")};
}

void serve(int fd) {
  const Socket client(fd);
  const string headers = "X-Version: " + setting("VERSION") + "\r\nX-Instance: " + setting("LITHOS_NAME") + "\r\n\r\n";
  int count = 0;
  for (string input;; count++) {
    while (input.find("\r\n\r\n") == string::npos)
      if (!readMore(fd, input)) return;
    const string head = input.substr(0, input.find("\r\n\r\n") + 4);
    const auto header = [&](const string& name) { return after(head, "\r\n" + name + ": ", "\r"); };
    const size_t length = head.size() + number(header("content-length"));
    while (input.size() < length)
      if (!readMore(fd, input)) return;
    input.erase(0, length);
    if (count > 0 && head.starts_with("GET /stale")) return;
    if (const string protocol = header("upgrade"); !protocol.empty()) {
      writeAll(fd, "HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: " + protocol + "\r\n" + headers);
      while (writeAll(fd, input)) {
        input.clear();
        if (!readMore(fd, input)) break;
      }
      return;
    }
    const auto [status, body, ownHeaders] = answer(head);
    writeAll(fd, "HTTP/1.1 " + std::to_string(status) + " Sample\r\nContent-Length: " + std::to_string(body.size()) +
                     "\r\n" + ownHeaders + headers + (head.starts_with("HEAD ") ? "" : body));
    if (header("connection") == "close" || head.find(" HTTP/1.0\r\n") != string::npos) return;
  }
}

void listenOn(int port) {
  const Socket listener;
  const int on = 1;
  setsockopt(listener.fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  setsockopt(listener.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const sockaddr_in address = addressOf(setting("ADDRESS", "0.0.0.0"), port);
  if (bind(listener.fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      listen(listener.fd, 1024) != 0) {
    say("error: cannot listen on port " + std::to_string(port) + ": " + strerror(errno));
    _exit(1);
  }
  for (;;) {
    const int fd = accept(listener.fd, nullptr, nullptr);
    if (fd >= 0) std::thread(serve, fd).detach();
  }
}

}  // namespace

int main(int count, char** words) {
  std::ifstream file(count > 1 ? words[1] : "/settings");
  for (string name, value; getline(file, name, '=') && getline(file, value);) setenv(name.c_str(), value.c_str(), 0);
  signal(SIGPIPE, SIG_IGN);
  // It does not finish its requests, so stopping it too early shows as a failure.
  signal(SIGTERM, [](int) { _exit(0); });
  say("sample " + setting("VERSION") + " starts");
  sleepMs(number(setting("DELAY")));
  if (const string code = setting("EXIT"); !code.empty()) {
    say("sample " + setting("VERSION") + " exits with " + code);
    return number(code);
  }
  std::istringstream ports(setting("PORTS", setting("PORT", "8080")));
  for (string port; getline(ports, port, ',');) std::thread(listenOn, number(port)).detach();
  for (;;) pause();
}
