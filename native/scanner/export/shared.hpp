// A scan that several threads of this process share. One thread runs it; the others find it by its number, which can be
// sent between threads.
#pragma once

#include "scanner/scan.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>

namespace stellwerk {

class SharedScan {
public:
  explicit SharedScan(ScanOptions options);
  ~SharedScan();
  SharedScan(const SharedScan&) = delete;
  SharedScan& operator=(const SharedScan&) = delete;

  Scan scan;

  // Ends the notifications when it is destroyed, after waiting for a running call.
  class Listening {
  public:
    Listening(SharedScan& shared, std::uint64_t number) : shared_(shared), number_(number) {}
    Listening(const Listening&) = delete;
    Listening& operator=(const Listening&) = delete;
    ~Listening();

  private:
    SharedScan& shared_;
    std::uint64_t number_;
  };
  // Calls `scanned` after each scan on the scanning thread, so it must not block.
  std::unique_ptr<Listening> listen(std::function<void()> scanned);
  void tell();

private:
  std::mutex mutex_;
  std::map<std::uint64_t, std::function<void()>> listeners_;
  std::uint64_t lastListener_ = 0;
};

// The number by which other threads find the scan, as long as an owner exists.
std::uint64_t shareScan(const std::shared_ptr<SharedScan>& shared);
// Null if there is no scan with this number, or it has no owner any more.
std::shared_ptr<SharedScan> sharedScan(std::uint64_t number);

// Calls sink(id, kind, key) for each series from `from` on. Locks the table for a few series at a time, so that a scan
// with a new key does not wait long.
template <class Sink> void eachKey(const SeriesTable& table, std::uint32_t from, Sink sink) {
  constexpr std::uint32_t kAtOnce = 512;
  struct Entry {
    std::uint32_t id;
    Kind kind;
    std::uint32_t length;
  };
  std::vector<Entry> entries;
  std::string keys;
  for (bool more = true; more; from += kAtOnce) {
    entries.clear();
    keys.clear();
    {
      std::lock_guard lock(table.keysMutex());
      const std::uint32_t count = table.keyCount();
      const std::uint32_t end = count - std::min(from, count) > kAtOnce ? from + kAtOnce : count;
      for (std::uint32_t id = from; id < end; ++id) {
        if (const auto key = table.key(id)) {
          entries.push_back({id, table.keyKind(id), static_cast<std::uint32_t>(key->size())});
          keys.append(*key);
        }
      }
      more = end < count;
    }
    std::string_view rest(keys);
    for (const Entry& entry : entries) {
      sink(entry.id, entry.kind, rest.substr(0, entry.length));
      rest.remove_prefix(entry.length);
    }
  }
}

} // namespace stellwerk
