// The thread that commits wait for: it reads the replication stream of a PostgreSQL, writes the log, and reports what is
// durable. The protocol is "Streaming Replication Protocol" of PostgreSQL's manual. src/native/wal.ts describes the options
// and the events.
#pragma once

#include "base/fd.hpp"
#include "wal/segment_writer.hpp"

#include <atomic>
#include <functional>
#include <string>
#include <thread>

namespace stellwerk {

struct PumpOptions {
  Fd socket;
  Fd acknowledgedFile;
  // An eventfd.
  Fd wake;
  std::string command;
  std::uint64_t segmentBytes;
  std::uint64_t position;
  int askMs;
  int pauseMs;
  int silenceMs;
};

struct PumpEvent {
  const char* kind;
  int error = 0;
  // The fields of an ErrorResponse.
  std::string fields = {};
};

class Pump {
public:
  using Tell = std::function<void(PumpEvent)>;

  explicit Pump(PumpOptions options) noexcept;
  ~Pump() { stop(); }

  // One other thread calls these. `tell` runs in the new thread.
  void start(Tell tell);
  void giveSegment(Fd file) noexcept;
  void acknowledge() noexcept;
  // Waits for the thread, and closes the connection.
  void stop() noexcept;
  std::uint64_t durable() const noexcept { return durable_; }
  std::uint64_t silentMs() const noexcept;

private:
  using Bytes = std::span<const std::uint8_t>;

  // Each returns false if the stream has ended.
  bool sendCommand();
  bool step();
  bool receive();
  bool take(std::uint8_t type, Bytes body);
  bool write(Bytes bytes);
  bool awaitSegment();
  bool answer();
  bool sendStatus(bool asks);
  bool send(const void* bytes, std::size_t size);
  bool end(PumpEvent event);

  void wake() noexcept;
  void hear();

  PumpOptions options_;
  Tell tell_;
  std::thread thread_;
  std::atomic<bool> isStopped_ = false;
  std::atomic<bool> mayAcknowledge_ = false;
  std::atomic<int> nextSegment_ = -1;
  std::atomic<std::uint64_t> durable_;
  std::atomic<std::uint64_t> heardAtMs_;
  bool hasData_ = false;
  bool isAcknowledging_ = false;
  std::uint64_t acknowledged_ = 0;
  std::size_t filled_ = 0;
  // A message has at most 128 KiB of the log (MAX_SEND_SIZE).
  std::uint8_t input_[SegmentWriter::kBatchBytes];
  SegmentWriter writer_;
};

} // namespace stellwerk
