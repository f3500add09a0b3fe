// Many short TCP connections at once, for the health checks of instances. Each sends a request and reads an HTTP answer.
#pragma once

#include "base/fd.hpp"

#include <chrono>
#include <cstdint>
#include <list>
#include <string>
#include <vector>

namespace stellwerk {

struct ExchangeRequest {
  std::uint32_t id = 0;
  std::string address; // IPv4
  std::uint16_t port = 0;
  std::string text; // empty: an accepted connection is enough
  std::chrono::milliseconds timeout{};
};

struct ExchangeResult {
  std::uint32_t id = 0;
  int error = 0;        // errno; ETIMEDOUT after the timeout, ECONNRESET if the answer ends before its head does
  std::string head;     // status line and headers, or the first bytes of something that is not HTTP
  double ms = 0;        // until the head was complete
  bool lingers = false; // the server has not closed the connection soon after the head
};

// Only one thread at a time may use it.
class TcpExchanges {
public:
  void add(ExchangeRequest request);
  // Works until all exchanges have ended or the time is over. Returns the new results; each exchange has one.
  std::vector<ExchangeResult> run(std::chrono::milliseconds longest);
  // The rest of an answer may still be read after its result.
  bool busy() const noexcept { return !waiting_.empty() || !open_.empty(); }

private:
  using Clock = std::chrono::steady_clock;
  enum class Phase : std::uint8_t { Connecting, Head, Body, Reported, Ended };
  struct Exchange {
    ExchangeRequest request;
    ExchangeResult result;
    Fd socket = {};
    Phase phase = Phase::Connecting;
    Clock::time_point start = {};
    Clock::time_point due = {};
  };

  Clock::time_point startSome();
  void start(Exchange& exchange);
  void send(Exchange& exchange);
  void receive(Exchange& exchange);
  void expire(Exchange& exchange);
  void end(Exchange& exchange, int error);

  std::list<Exchange> waiting_;
  std::list<Exchange> open_;
  std::vector<ExchangeResult> results_;
};

} // namespace stellwerk
