#include "container/addon/vrrp.hpp"

#include "base/failure_object.hpp"
#include "base/fd.hpp"
#include "container/addon/arguments.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <uv.h>

namespace stellwerk {
namespace {

constexpr int kVrrpProtocol = 112;

union RawAddress {
  sockaddr any;
  sockaddr_in four;
  sockaddr_in6 six;
};

bool parseRawAddress(const Napi::Value& value, RawAddress& address) {
  const std::string text = value.IsString() ? value.As<Napi::String>().Utf8Value() : "";
  return uv_ip4_addr(text.c_str(), 0, &address.four) == 0 || uv_ip6_addr(text.c_str(), 0, &address.six) == 0;
}

Napi::Value openVrrp(const Napi::CallbackInfo& info) {
  RawAddress own = {};
  RawAddress peer = {};
  const bool hasPeer = !info[2].IsUndefined();
  if (!info[0].IsString() || !parseRawAddress(info[1], own) || (hasPeer && !parseRawAddress(info[2], peer))) {
    return refuse(info, "openVrrp: expected an interface and IP addresses");
  }
  const std::string link = info[0].As<Napi::String>().Utf8Value();
  const auto fail = [&](const char* call) {
    return wrapFailure(info.Env(), Failure::of("open a socket for VRRP", call, link.c_str()));
  };
  Fd fd(socket(own.any.sa_family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, kVrrpProtocol));
  if (!fd) {
    return fail("socket");
  }
  if (setsockopt(fd.get(), SOL_SOCKET, SO_BINDTODEVICE, link.c_str(), static_cast<socklen_t>(link.size())) != 0) {
    return fail("setsockopt");
  }
  if (bind(fd.get(), &own.any, sizeof own) != 0) {
    return fail("bind");
  }
  if (hasPeer && connect(fd.get(), &peer.any, sizeof peer) != 0) {
    return fail("connect");
  }
  return Napi::Number::New(info.Env(), fd.release());
}

Napi::Value receiveVrrp(const Napi::CallbackInfo& info) {
  if (!info[0].IsNumber()) {
    return refuse(info, "receiveVrrp: expected a descriptor");
  }
  // The longest header of IPv4 has 60 bytes.
  unsigned char bytes[64] = {};
  RawAddress from = {};
  socklen_t size = sizeof from;
  if (recvfrom(info[0].As<Napi::Number>().Int32Value(), bytes, sizeof bytes, 0, &from.any, &size) < 0) {
    return info.Env().Null();
  }
  // Only a socket for IPv4 delivers the IP header.
  const bool isFour = from.any.sa_family == AF_INET;
  const int start = isFour ? 4 * (bytes[0] & 15) : 0;
  char name[INET6_ADDRSTRLEN] = {};
  isFour ? uv_ip4_name(&from.four, name, sizeof name) : uv_ip6_name(&from.six, name, sizeof name);
  Napi::Object packet = Napi::Object::New(info.Env());
  packet.Set("from", name);
  packet.Set("id", static_cast<int>(bytes[start + 1]));
  return packet;
}

} // namespace

void exportVrrpCalls(Napi::Env env, Napi::Object exports) {
  exports.Set("openVrrp", Napi::Function::New(env, openVrrp));
  exports.Set("receiveVrrp", Napi::Function::New(env, receiveVrrp));
}

} // namespace stellwerk
