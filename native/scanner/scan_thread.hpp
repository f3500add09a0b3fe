// Runs a scan at each interval on its own thread, whatever the event loop does.
#pragma once

#include "base/clock.hpp"
#include "base/thread.hpp"
#include "scanner/scan.hpp"
#include "scanner/scan_thread_end.hpp"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <malloc.h>
#include <mutex>
#include <thread>

namespace stellwerk {

inline std::int64_t wallMs() {
  using namespace std::chrono;
  return duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count();
}

// A clock that continues during suspend and is never set (clock_gettime(2)).
inline std::int64_t bootMs() {
  return static_cast<std::int64_t>(clockMs(CLOCK_BOOTTIME));
}

struct Clocks {
  std::int64_t wallMs;
  std::int64_t bootMs;
};

// Reads both clocks at the same moment. If the thread paused between the two reads, the clock would seem to have been
// set.
inline Clocks readClocks() {
  constexpr int kAttempts = 20;
  for (int attempt = 1;; ++attempt) {
    const std::int64_t before = bootMs();
    const Clocks clocks{wallMs(), before};
    if (bootMs() - before <= 1 || attempt == kAttempts) {
      return clocks;
    }
  }
}

class ScanThread {
public:
  ScanThread(Scan& scan, std::function<void()> scanned) : scan_(scan), scanned_(std::move(scanned)) {
    thread_ = std::thread([this] { run(); });
  }
  ScanThread(const ScanThread&) = delete;
  ScanThread& operator=(const ScanThread&) = delete;
  // Waits for a running scan.
  ~ScanThread() {
    {
      std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_one();
    thread_.join();
  }

private:
  static constexpr std::chrono::seconds kTrimEvery{10};

  void run() {
    const ThreadName name("scan");
    endProcessWithThisThread();
    const std::chrono::milliseconds interval(scan_.options().intervalMs);
    auto next = std::chrono::steady_clock::now();
    auto nextTrim = next;
    std::unique_lock lock(mutex_);
    while (!stopping_) {
      lock.unlock();
      const Clocks now = readClocks();
      scan_.scan(now.wallMs, now.bootMs);
      scanned_();
      // glibc keeps free pages in the middle of its heap, for example those of V8's compiler. This thread returns them
      // for the whole process, because nobody waits for it now.
      if (next >= nextTrim) {
        malloc_trim(0);
        nextTrim = next + kTrimEvery;
      }
      next += interval;
      // Skips missed periods and counts them.
      for (const auto now = std::chrono::steady_clock::now(); next <= now; next += interval) {
        scan_.missed();
      }
      lock.lock();
      wake_.wait_until(lock, next, [this] { return stopping_; });
    }
    releaseProcessFromThisThread();
  }

  Scan& scan_;
  std::function<void()> scanned_;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;
  std::thread thread_; // declared last, because it uses all members above
};

} // namespace stellwerk
