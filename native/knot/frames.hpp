// Messages on a stream socket: a letter for the kind, the length of the payload in four bytes (little-endian), the payload.
// src/agent/exec/frames.ts is the other end.
#pragma once

#include "base/fd.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace stellwerk::knot {

inline constexpr std::size_t kMostPayload = 64 * 1024;

struct Frame {
  char kind = 0;
  std::string payload;
};

// Removes the first frame from `bytes`. Returns std::nullopt if it is incomplete. Sets `broken` if it is too long.
std::optional<Frame> takeFrame(std::string& bytes, bool& broken);
std::string encodeFrame(char kind, std::string_view payload);

// One end of the socket. Never blocks.
class Connection {
public:
  explicit Connection(Fd&& socket) noexcept : socket_(std::move(socket)) {}

  int fd() const noexcept { return socket_.get(); }
  // False if the other end has closed the connection or violated the protocol.
  bool isOpen() const noexcept { return open_; }
  bool mustWrite() const noexcept { return open_ && !outgoing_.empty(); }

  void receive();
  std::optional<Frame> next();
  void send(char kind, std::string_view payload) { sendBytes(encodeFrame(kind, payload)); }
  void sendBytes(std::string_view bytes);
  void flush();

private:
  Fd socket_;
  std::string incoming_;
  std::string outgoing_;
  bool open_ = true;
};

} // namespace stellwerk::knot
