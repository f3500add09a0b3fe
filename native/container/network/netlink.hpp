// Sends requests about interfaces, addresses and routes to the kernel. Kernel documentation: netlink(7), rtnetlink(7).
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <cstdint>
#include <linux/netlink.h>
#include <string_view>
#include <type_traits>

namespace stellwerk {

// A request of fixed size. If it becomes too large, `transact` refuses to send it.
class NetlinkRequest {
public:
  // `name` is the name of the message type (RTM_NEWLINK), for error messages. `flags` are added to NLM_F_REQUEST and
  // NLM_F_ACK.
  NetlinkRequest(const char* name, std::uint16_t type, std::uint16_t flags = 0) noexcept;

  // Appends a fixed header (ifinfomsg, ifaddrmsg, rtmsg). It must come before the attributes of the message or of a
  // nested attribute.
  template <class Header> void header(const Header& header) noexcept {
    static_assert(std::is_trivially_copyable_v<Header>);
    append(&header, sizeof header);
  }

  void bytes(std::uint16_t type, const void* data, std::size_t size) noexcept;
  // Appends the text with a terminating NUL, as the kernel expects for NLA_NUL_STRING.
  void text(std::uint16_t type, std::string_view value) noexcept;
  template <class Number> void number(std::uint16_t type, Number value) noexcept {
    static_assert(std::is_integral_v<Number>);
    bytes(type, &value, sizeof value);
  }

  // Appends an attribute with the nested attributes that `fill()` adds.
  template <class Fill> void nested(std::uint16_t type, Fill fill) noexcept {
    const std::size_t start = open(type);
    fill();
    close(start);
  }

  bool fits() const noexcept { return fits_; }
  const char* name() const noexcept { return name_; }
  // The finished message, with its length set.
  nlmsghdr* message(std::uint32_t sequence) noexcept;

private:
  static constexpr std::size_t kSize = 1024;

  void append(const void* data, std::size_t size) noexcept;
  std::size_t open(std::uint16_t type) noexcept;
  void close(std::size_t start) noexcept;

  alignas(nlmsghdr) char buffer_[kSize] = {};
  std::size_t used_ = 0;
  bool fits_ = true;
  const char* name_;
};

// A socket stays in the network namespace in which it was opened.
struct NetlinkSocket {
  Fd fd;
  std::uint32_t sequence = 0;
};

// Opens a socket in the calling thread's network namespace.
Result<NetlinkSocket> openNetlink(int protocol = NETLINK_ROUTE) noexcept;

// Opens a socket in another network namespace. The calling thread enters it for one system call and returns; other
// threads are not affected. Needs CAP_SYS_ADMIN in both namespaces (setns(2)).
Result<NetlinkSocket> openNetlinkIn(int netns, int protocol = NETLINK_ROUTE) noexcept;

// Sends the request and waits for the kernel's answer. If the kernel refuses, returns a Failure with its errno, the
// message name as the call, and the given step and subject. EMSGSIZE means that the request was too large.
Result<Done> transact(NetlinkSocket& socket, NetlinkRequest& request, const char* step, const char* subject) noexcept;

} // namespace stellwerk
