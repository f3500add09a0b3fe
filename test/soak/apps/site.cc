// Answers each request on port 8080 with a short page. The answer to `GET /stream` never ends.
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <string_view>

namespace {

constexpr std::string_view page = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\nConnection: close\r\n\r\ndone";
constexpr std::string_view stream = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\ndata: open\n\n";

void watch(int events, int fd) {
  epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
  epoll_ctl(events, EPOLL_CTL_ADD, fd, &event);
}

void answer(int client) {
  char request[4096];
  const ssize_t size = read(client, request, sizeof request);
  const bool isStream = size > 0 && std::string_view(request, size).starts_with("GET /stream");
  const std::string_view reply = isStream ? stream : page;
  if (size > 0) send(client, reply.data(), reply.size(), MSG_NOSIGNAL);
  if (!isStream) close(client);
}

}  // namespace

int main() {
  std::signal(SIGTERM, [](int) { _exit(0); });
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  const sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(8080), .sin_addr = {}, .sin_zero = {}};
  if (bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) return 1;
  if (listen(listener, 4096) != 0) return 1;
  const int events = epoll_create1(0);
  watch(events, listener);
  for (epoll_event event;;) {
    if (epoll_wait(events, &event, 1, -1) != 1) continue;
    if (event.data.fd == listener) watch(events, accept(listener, nullptr, nullptr));
    else answer(event.data.fd);
  }
}
