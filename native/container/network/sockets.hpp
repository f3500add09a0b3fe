// Finds listening sockets that stay open when their process is replaced or ends: among the process's own descriptors
// after an execve, or in another process. Kernel documentation: pidfd_getfd(2), socket(7), proc_pid_fd(5).
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

namespace stellwerk {

struct BoundAddress {
  std::string host; // in the format of inet_ntop(3)
  std::uint16_t port = 0;
};

struct FoundSocket {
  Fd fd;
  BoundAddress address;
};

// The address of a listening TCP socket; std::nullopt for any other descriptor.
std::optional<BoundAddress> listeningAddress(int fd) noexcept;

// The listening sockets of this process from descriptor 3 on. The descriptors are not duplicated.
std::vector<FoundSocket> ownListening();

// Duplicates the listening sockets of another process from descriptor 3 on.
Result<std::vector<FoundSocket>> takeListening(pid_t pid, int pidfd);

} // namespace stellwerk
