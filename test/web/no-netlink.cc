// Preloaded into Chromium, so that it cannot watch the addresses of the machine. Other tests add and remove addresses,
// and at each change Chromium would fail its pending requests with ERR_NETWORK_CHANGED. It has no option against that.
#include <linux/netlink.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

extern "C" int socket(int domain, int type, int protocol) noexcept {
  if (domain == AF_NETLINK && protocol == NETLINK_ROUTE) {
    errno = EAFNOSUPPORT;
    return -1;
  }
  return static_cast<int>(syscall(SYS_socket, domain, type, protocol));
}
