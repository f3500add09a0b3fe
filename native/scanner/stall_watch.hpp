// Ends the process if a thread stops reporting that it is alive. A blocked event loop would otherwise keep its
// addresses and its place in the cluster for ever.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <thread>

namespace stellwerk {

class StallWatch {
public:
  // If beat() is not called for `limit`, prints a message to standard error and exits with `exitCode`, without running
  // any handlers.
  StallWatch(std::chrono::milliseconds limit, int exitCode);
  StallWatch(const StallWatch&) = delete;
  StallWatch& operator=(const StallWatch&) = delete;
  ~StallWatch();

  void beat() noexcept { beats_.fetch_add(1, std::memory_order_relaxed); }

private:
  void run();

  // Time is counted in ticks of this thread. So a pause of the whole process (SIGSTOP, a suspended machine) does not
  // count as a stall.
  static constexpr int kTicks = 60;

  std::chrono::milliseconds limit_;
  int exitCode_;
  std::atomic<std::uint64_t> beats_{0};
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;
  std::thread thread_;
};

} // namespace stellwerk
