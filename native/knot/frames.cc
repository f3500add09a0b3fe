#include "knot/frames.hpp"

#include <cerrno>
#include <cstdint>
#include <sys/socket.h>

namespace stellwerk::knot {
namespace {

constexpr std::size_t kHeadBytes = 5;

bool mayRetry(int error) noexcept { return error == EAGAIN || error == EWOULDBLOCK || error == EINTR; }

} // namespace

std::optional<Frame> takeFrame(std::string& bytes, bool& broken) {
  if (bytes.size() < kHeadBytes) {
    return std::nullopt;
  }
  std::uint32_t length = 0;
  for (std::size_t index = 0; index < 4; index++) {
    length |= static_cast<std::uint32_t>(static_cast<unsigned char>(bytes[1 + index])) << (8 * index);
  }
  if (length > kMostPayload) {
    broken = true;
    return std::nullopt;
  }
  if (bytes.size() < kHeadBytes + length) {
    return std::nullopt;
  }
  Frame frame = {.kind = bytes[0], .payload = bytes.substr(kHeadBytes, length)};
  bytes.erase(0, kHeadBytes + length);
  return frame;
}

std::string encodeFrame(char kind, std::string_view payload) {
  std::string bytes(1, kind);
  for (int shift = 0; shift < 32; shift += 8) {
    bytes += static_cast<char>(payload.size() >> shift & 0xff);
  }
  return bytes.append(payload);
}

void Connection::receive() {
  char block[16 * 1024];
  // Enough for one complete frame; the rest stays in the kernel's buffer.
  while (open_ && incoming_.size() <= kMostPayload) {
    const ssize_t got = recv(socket_.get(), block, sizeof block, MSG_DONTWAIT);
    if (got > 0) {
      incoming_.append(block, static_cast<std::size_t>(got));
    } else if (got == 0 || !mayRetry(errno)) {
      open_ = false;
    } else {
      return;
    }
  }
}

std::optional<Frame> Connection::next() {
  bool broken = false;
  auto frame = takeFrame(incoming_, broken);
  open_ = open_ && !broken;
  return frame;
}

void Connection::sendBytes(std::string_view bytes) {
  outgoing_.append(bytes);
  flush();
}

void Connection::flush() {
  while (mustWrite()) {
    const ssize_t sent = ::send(socket_.get(), outgoing_.data(), outgoing_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0) {
      outgoing_.erase(0, static_cast<std::size_t>(sent));
    } else if (mayRetry(errno)) {
      return;
    } else {
      open_ = false;
    }
  }
}

} // namespace stellwerk::knot
