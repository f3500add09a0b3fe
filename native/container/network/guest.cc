#include "container/network/guest.hpp"

#include "container/network/listening.hpp"
#include "container/network/test_network.hpp"

namespace stellwerk {
namespace {

Result<Fd> beginConnection(const NumberedSocket& target) noexcept {
  constexpr const char* step = "connect from a network";
  const char* host = target.socket->host.c_str();
  Fd fd(socket(target.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) {
    return Failure::of(step, "socket", host);
  }
  if (connect(fd.get(), reinterpret_cast<const sockaddr*>(&target.address), target.size) != 0 && errno != EINPROGRESS) {
    return Failure::of(step, "connect", host);
  }
  // A rejection by this kernel arrives during the call. Reads and writes report it only after the next SYN, a second
  // later, but epoll(7) reports it at once. The event loop would spin for that second.
  int error = 0;
  socklen_t size = sizeof error;
  if (getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error != 0) {
    errno = error;
    return Failure::of(step, "getsockopt", host);
  }
  return fd;
}

template <class Open> Result<Fd> openIn(int net, const std::string& host, std::uint16_t port, Open open) {
  std::vector<ListeningSocket> wanted(1);
  wanted[0].host = host;
  wanted[0].port = port;
  wanted[0].nonBlocking = true;
  const auto numbered = numberSockets(wanted);
  if (!numbered) {
    return numbered.failure();
  }
  auto visit = Visit::enter(net);
  if (!visit) {
    return visit.failure();
  }
  auto opened = open(numbered.value()[0]);
  if (auto left = visit.value().leave(); !left) {
    return left.failure();
  }
  return opened;
}

} // namespace

Result<Fd> listenIn(int net, const std::string& host, std::uint16_t port) {
  return openIn(net, host, port, openListening);
}

Result<Fd> connectIn(int net, const std::string& host, std::uint16_t port) {
  return openIn(net, host, port, beginConnection);
}

} // namespace stellwerk
