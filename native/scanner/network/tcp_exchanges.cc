#include "scanner/network/tcp_exchanges.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <poll.h>
#include <string_view>
#include <sys/socket.h>

namespace stellwerk {
namespace {

// A burst of checks must leave the processors to real requests. A slow exchange stops counting, so it delays no other.
constexpr std::size_t kMostYoungExchanges = 16;
constexpr std::chrono::milliseconds kExchangeYouth{20};
constexpr std::chrono::milliseconds kLongestLinger{200};
// The limit of Node.js.
constexpr std::size_t kMostHeadBytes = 16 * 1024;

// The position after the first empty line, or npos. Like nginx, it needs no carriage returns.
std::size_t endOfHead(const std::string& text) {
  for (std::size_t at = text.find('\n'); at != std::string::npos; at = text.find('\n', at + 1)) {
    const std::size_t next = text.find_first_not_of('\r', at + 1);
    if (next != std::string::npos && text[next] == '\n') {
      return next + 1;
    }
  }
  return std::string::npos;
}

// Cuts `text` down to the head of the final answer. Returns false while more bytes are needed to tell.
bool cutToHead(std::string& text) {
  constexpr std::string_view kVersion = "HTTP/1.";
  for (;;) {
    if (!kVersion.starts_with(std::string_view(text).substr(0, kVersion.size()))) {
      return true;
    }
    const std::size_t end = endOfHead(text);
    if (end == std::string::npos) {
      return text.size() > kMostHeadBytes;
    }
    // An interim answer, such as 103 Early Hints.
    if (text.compare(kVersion.size() + 1, 2, " 1") != 0) {
      text.resize(end);
      return true;
    }
    text.erase(0, end);
  }
}

double millisBetween(std::chrono::steady_clock::time_point from, std::chrono::steady_clock::time_point to) {
  return std::chrono::duration<double, std::milli>(to - from).count();
}

} // namespace

void TcpExchanges::add(ExchangeRequest request) {
  ExchangeResult result;
  result.id = request.id;
  waiting_.push_back({std::move(request), std::move(result)});
}

std::vector<ExchangeResult> TcpExchanges::run(std::chrono::milliseconds longest) {
  const Clock::time_point last = Clock::now() + longest;
  std::vector<pollfd> polled;
  do {
    Clock::time_point until = std::min(last, startSome());
    polled.clear();
    for (const Exchange& exchange : open_) {
      polled.push_back({exchange.socket.get(), static_cast<short>(exchange.phase == Phase::Connecting ? POLLOUT : POLLIN), 0});
      until = std::min(until, exchange.due);
    }
    if (polled.empty()) {
      break;
    }
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
    // After a failure, no socket counts as ready, and the loop asks again.
    poll(polled.data(), polled.size(), static_cast<int>(std::max<std::int64_t>(0, wait.count())));
    auto events = polled.begin();
    for (Exchange& exchange : open_) {
      // Reads first, so that a pause of this process does not make an answer late.
      if ((events++)->revents != 0) {
        exchange.phase == Phase::Connecting ? send(exchange) : receive(exchange);
      }
      if (exchange.phase != Phase::Ended && Clock::now() >= exchange.due) {
        expire(exchange);
      }
    }
    open_.remove_if([](const Exchange& exchange) { return exchange.phase == Phase::Ended; });
  } while (Clock::now() < last);
  return std::exchange(results_, {});
}

// Returns when another one may start at the latest.
TcpExchanges::Clock::time_point TcpExchanges::startSome() {
  const Clock::time_point now = Clock::now();
  auto young = static_cast<std::size_t>(
      std::ranges::count_if(open_, [now](const Exchange& exchange) { return now - exchange.start < kExchangeYouth; }));
  while (!waiting_.empty() && young < kMostYoungExchanges) {
    start(waiting_.front());
    if (waiting_.front().phase == Phase::Ended) {
      waiting_.pop_front();
    } else {
      open_.splice(open_.end(), waiting_, waiting_.begin());
      ++young;
    }
  }
  return waiting_.empty() ? Clock::time_point::max() : now + kExchangeYouth;
}

void TcpExchanges::start(Exchange& exchange) {
  exchange.start = Clock::now();
  exchange.due = exchange.start + exchange.request.timeout;
  sockaddr_in target{};
  target.sin_family = AF_INET;
  target.sin_port = htons(exchange.request.port);
  if (inet_pton(AF_INET, exchange.request.address.c_str(), &target.sin_addr) != 1) {
    return end(exchange, EINVAL);
  }
  exchange.socket.reset(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!exchange.socket ||
      (connect(exchange.socket.get(), reinterpret_cast<const sockaddr*>(&target), sizeof target) != 0 && errno != EINPROGRESS)) {
    return end(exchange, errno);
  }
  // Within one host, the handshake is usually complete when connect(2) returns.
  send(exchange);
}

// send(2) also tells the state of the connection, even for an empty text.
void TcpExchanges::send(Exchange& exchange) {
  std::string& text = exchange.request.text;
  const ssize_t sent = ::send(exchange.socket.get(), text.data(), text.size(), MSG_NOSIGNAL);
  if (sent < 0) {
    if (errno != EAGAIN && errno != EINTR) {
      end(exchange, errno);
    }
  } else if (text.empty()) {
    end(exchange, 0);
  } else if (text.erase(0, static_cast<std::size_t>(sent)).empty()) {
    exchange.phase = Phase::Head;
  }
}

// Reads the body too, because closing before its end would make the program log an error.
void TcpExchanges::receive(Exchange& exchange) {
  // Limited, because an answer may have no end.
  constexpr int kMostReads = 4;
  std::array<char, kMostHeadBytes> block;
  for (int reads = 0; reads < kMostReads; ++reads) {
    const ssize_t count = recv(exchange.socket.get(), block.data(), block.size(), 0);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) {
      return;
    }
    if (count <= 0) {
      return end(exchange, exchange.phase != Phase::Head ? 0 : count < 0 ? errno : ECONNRESET);
    }
    if (exchange.phase == Phase::Head && cutToHead(exchange.result.head.append(block.data(), static_cast<std::size_t>(count)))) {
      const Clock::time_point now = Clock::now();
      exchange.result.ms = millisBetween(exchange.start, now);
      exchange.phase = Phase::Body;
      exchange.due = now + kLongestLinger;
    }
  }
}

void TcpExchanges::expire(Exchange& exchange) {
  if (exchange.phase != Phase::Body) {
    return end(exchange, ETIMEDOUT);
  }
  exchange.result.lingers = true;
  results_.push_back(std::move(exchange.result));
  exchange.phase = Phase::Reported;
  exchange.due = exchange.start + exchange.request.timeout;
}

void TcpExchanges::end(Exchange& exchange, int error) {
  if (exchange.phase == Phase::Connecting || exchange.phase == Phase::Head) {
    exchange.result.ms = millisBetween(exchange.start, Clock::now());
  }
  if (exchange.phase != Phase::Reported) {
    exchange.result.error = error;
    results_.push_back(std::move(exchange.result));
  }
  exchange.socket.reset();
  exchange.phase = Phase::Ended;
}

} // namespace stellwerk
