// Reads the TCP and UDP sockets of this network namespace through sock_diag(7), which is shorter than the text files
// with 150 bytes for each socket. Happens on request, not at each scan.
#pragma once

#include "base/failure.hpp"

#include <cstdint>
#include <vector>

namespace stellwerk {

// The format that TypeScript reads (readSockets in src/native/scanner.ts): 56 bytes in host byte order.
struct SocketRecord {
  std::uint8_t local[16] = {}; // network byte order; an IPv4 address uses the first 4 bytes
  std::uint8_t remote[16] = {};
  std::uint16_t localPort = 0; // host byte order
  std::uint16_t remotePort = 0;
  std::uint8_t family = 0;   // 4 or 6
  std::uint8_t protocol = 0; // IPPROTO_TCP, IPPROTO_UDP
  std::uint8_t state = 0;    // TCP_ESTABLISHED = 1 … TCP_CLOSING = 11, as in /proc/net/tcp
  std::uint8_t unused = 0;
  std::uint32_t receiveQueue = 0; // bytes; for a listening socket, the number of waiting connections
  std::uint32_t sendQueue = 0;
  std::uint32_t uid = 0;
  std::uint32_t inode = 0;
};
static_assert(sizeof(SocketRecord) == 56);

// Omits UDP sockets if the kernel has no udp_diag. Fails if it has no netlink.
Result<std::vector<SocketRecord>> readSocketTable();

// Parses one datagram of a dump. Returns false at the end of the dump; `error` is then the kernel's errno, or EBADMSG
// for an invalid message. Declared here so that tests can pass it untrusted bytes.
bool takeSocketMessages(const std::uint8_t* data, std::size_t size, std::uint8_t protocol,
                        std::vector<SocketRecord>& sockets, int& error);

} // namespace stellwerk
