// Listening TCP sockets in a container's own network. Kernel documentation: socket(7), tcp(7), ip(7), ipv6(7).
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"
#include "container/spec.hpp"

#include <sys/socket.h>
#include <vector>

namespace stellwerk {

// A socket with its address parsed, which must happen before the clone.
struct NumberedSocket {
  sockaddr_storage address;
  socklen_t size = 0;
  const ListeningSocket* socket = nullptr;
};

Result<std::vector<NumberedSocket>> numberSockets(const std::vector<ListeningSocket>& sockets);

// Async-signal-safe. IPv6 sockets accept only IPv6, so that `::` and `0.0.0.0` can both use a port.
Result<Fd> openListening(const NumberedSocket& wanted) noexcept;

} // namespace stellwerk
