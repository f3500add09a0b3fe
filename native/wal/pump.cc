#include "wal/pump.hpp"

#include "base/clock.hpp"
#include "base/thread.hpp"

#include <cerrno>
#include <cstring>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

namespace stellwerk {
namespace {

// A type, and a length that counts itself.
constexpr std::size_t kHeaderBytes = 5;
constexpr std::size_t kDataHeaderBytes = 25;
// 2000-01-01
constexpr std::uint64_t kEpochMs = 946'684'800'000;

std::uint64_t readNumber(std::span<const std::uint8_t> bytes) noexcept {
  std::uint64_t value = 0;
  for (const std::uint8_t each : bytes) {
    value = value << 8 | each;
  }
  return value;
}

void writeNumber(std::span<std::uint8_t> bytes, std::uint64_t value) noexcept {
  for (auto each = bytes.rbegin(); each != bytes.rend(); ++each, value >>= 8) {
    *each = static_cast<std::uint8_t>(value);
  }
}

} // namespace

Pump::Pump(PumpOptions options) noexcept
    : options_(std::move(options)), durable_(options_.position), heardAtMs_(clockMs(CLOCK_MONOTONIC)),
      writer_(options_.segmentBytes, options_.position) {}

void Pump::start(Tell tell) {
  tell_ = std::move(tell);
  thread_ = std::thread([this] {
    const ThreadName name("log-receiver");
    for (bool continues = sendCommand(); continues && !isStopped_;) {
      continues = step();
    }
  });
}

void Pump::giveSegment(Fd file) noexcept {
  const Fd unused(nextSegment_.exchange(file.release()));
  wake();
}

void Pump::acknowledge() noexcept {
  mayAcknowledge_ = true;
  wake();
}

void Pump::stop() noexcept {
  isStopped_ = true;
  if (thread_.joinable()) {
    wake();
    thread_.join();
  }
  const Fd unused(nextSegment_.exchange(-1));
  for (Fd* each : {&options_.socket, &options_.acknowledgedFile, &options_.wake}) {
    each->reset();
  }
}

std::uint64_t Pump::silentMs() const noexcept {
  const std::uint64_t heardAtMs = heardAtMs_;
  return clockMs(CLOCK_MONOTONIC) - heardAtMs;
}

void Pump::wake() noexcept { eventfd_write(options_.wake.get(), 1); }

bool Pump::sendCommand() {
  std::uint8_t header[kHeaderBytes] = {'Q'};
  const std::size_t size = options_.command.size() + 1;
  writeNumber(std::span(header).subspan(1), 4 + size);
  return send(header, sizeof header) && send(options_.command.c_str(), size);
}

bool Pump::step() {
  pollfd watched[] = {{options_.socket.get(), POLLIN, 0}, {options_.wake.get(), POLLIN, 0}};
  const int count = poll(watched, 2, options_.askMs);
  if (count < 0) {
    return errno == EINTR || end({"lost", errno});
  }
  if (count == 0) {
    if (silentMs() >= static_cast<std::uint64_t>(options_.silenceMs)) {
      return end({"lost", ETIMEDOUT});
    }
    return !hasData_ || sendStatus(true);
  }
  if (eventfd_t wakes = 0; watched[1].revents != 0) {
    eventfd_read(options_.wake.get(), &wakes);
  }
  return (watched[0].revents == 0 || receive()) && (!hasData_ || answer());
}

bool Pump::receive() {
  const ssize_t count = recv(options_.socket.get(), input_ + filled_, sizeof input_ - filled_, MSG_DONTWAIT);
  if (count <= 0) {
    return count == 0 ? end({"ended"}) : errno == EAGAIN || errno == EINTR || end({"lost", errno});
  }
  Bytes rest(input_, filled_ + static_cast<std::size_t>(count));
  while (rest.size() >= kHeaderBytes) {
    const std::uint64_t size = 1 + readNumber(rest.subspan(1, 4));
    if (size < kHeaderBytes || size > sizeof input_) {
      return end({"lost", EPROTO});
    }
    if (rest.size() < size) {
      break;
    }
    if (!take(rest[0], rest.subspan(kHeaderBytes, size - kHeaderBytes))) {
      return false;
    }
    rest = rest.subspan(size);
  }
  std::memmove(input_, rest.data(), rest.size());
  filled_ = rest.size();
  return true;
}

bool Pump::take(std::uint8_t type, Bytes body) {
  switch (type) {
  case 'W': // CopyBothResponse
    return sendStatus(true);
  case 'N': // NoticeResponse
  case 'S': // ParameterStatus
    return true;
  case 'E':
    return end({"refused", 0, {body.begin(), body.end()}});
  case 'd': // CopyData
    break;
  default:
    return end({"ended"});
  }
  hear();
  if (body.empty() || body[0] != 'w') {
    return true;
  }
  if (body.size() < kDataHeaderBytes) {
    return end({"lost", EPROTO});
  }
  return readNumber(body.subspan(1, 8)) == writer_.position() ? write(body.subspan(kDataHeaderBytes)) : end({"gap"});
}

void Pump::hear() {
  const std::uint64_t nowMs = clockMs(CLOCK_MONOTONIC);
  const std::uint64_t pauseMs = nowMs - heardAtMs_.exchange(nowMs);
  if (!std::exchange(hasData_, true) || pauseMs >= static_cast<std::uint64_t>(options_.pauseMs)) {
    tell_({"heard"});
  }
}

bool Pump::write(Bytes bytes) {
  while (!bytes.empty()) {
    if (!writer_.hasFile() && !awaitSegment()) {
      return false;
    }
    if (const int error = writer_.append(bytes)) {
      return end({"unwritten", error});
    }
  }
  return true;
}

bool Pump::awaitSegment() {
  durable_ = writer_.durable();
  tell_({"segment"});
  while (!isStopped_) {
    if (Fd file(nextSegment_.exchange(-1)); file) {
      const int error = writer_.use(std::move(file));
      return error == 0 || end({"unwritten", error});
    }
    eventfd_t wakes = 0;
    eventfd_read(options_.wake.get(), &wakes);
  }
  return false;
}

// One write serves all messages that have arrived meanwhile.
bool Pump::answer() {
  if (const int error = writer_.flush()) {
    return end({"unwritten", error});
  }
  durable_ = writer_.durable();
  const bool mayAcknowledge = mayAcknowledge_;
  if (mayAcknowledge && acknowledged_ != writer_.durable()) {
    std::uint8_t mark[8];
    writeNumber(mark, writer_.durable());
    if (const ssize_t count = pwrite(options_.acknowledgedFile.get(), mark, sizeof mark, 0); count != sizeof mark) {
      return end({"unwritten", count < 0 ? errno : ENOSPC});
    }
    acknowledged_ = writer_.durable();
  }
  if (isStopped_ || !sendStatus(false)) {
    return false;
  }
  if (mayAcknowledge && !std::exchange(isAcknowledging_, true)) {
    tell_({"acknowledging"});
  }
  return true;
}

// With a flushed position of 0, the server does not count the receiver, but can still shut down.
bool Pump::sendStatus(bool asks) {
  std::uint8_t message[39] = {'d', 0, 0, 0, sizeof message - 1, 'r'};
  std::size_t offset = kHeaderBytes + 1;
  for (const std::uint64_t each : {writer_.durable(), acknowledged_, acknowledged_, (clockMs(CLOCK_REALTIME) - kEpochMs) * 1000}) {
    writeNumber(std::span(message).subspan(offset, 8), each);
    offset += 8;
  }
  message[offset] = asks;
  return send(message, sizeof message);
}

// The buffer of the socket is full only if the server has not read thousands of messages.
bool Pump::send(const void* bytes, std::size_t size) {
  const ssize_t count = ::send(options_.socket.get(), bytes, size, MSG_DONTWAIT | MSG_NOSIGNAL);
  return count == static_cast<ssize_t>(size) || end({"lost", count < 0 ? errno : ENOBUFS});
}

bool Pump::end(PumpEvent event) {
  tell_(std::move(event));
  return false;
}

} // namespace stellwerk
