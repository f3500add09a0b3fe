// TCP sockets in a network namespace that has no process. Kernel documentation: network_namespaces(7), connect(2).
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <cstdint>
#include <string>

namespace stellwerk {

// Both return a non-blocking socket with close-on-exec, which stays in the namespace `net`. `host` is an IP address.
Result<Fd> listenIn(int net, const std::string& host, std::uint16_t port);
// Only begins the connection. The first read or write reports its result. An error that has already arrived
// is a failure of the call "getsockopt".
Result<Fd> connectIn(int net, const std::string& host, std::uint16_t port);

} // namespace stellwerk
