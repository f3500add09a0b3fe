// A scanner with its collectors, series and published data. Only one thread at a time may call scan().
#pragma once

#include "history/journal.hpp"
#include "history/snapshot.hpp"
#include "history/watch.hpp"
#include "scanner/own_metrics.hpp"
#include "scanner/processes/processes.hpp"
#include "scanner/publication.hpp"
#include "scanner/scan_options.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace stellwerk {

class Scan {
public:
  explicit Scan(ScanOptions options);
  ~Scan();

  // Returns the duration in ms. `wallMs`: time since the epoch; `bootMs`: time on the boot clock, which nobody sets.
  double scan(std::int64_t wallMs, std::int64_t bootMs);
  // Time since the newest scan began; std::nullopt if there was none. Any thread may call it.
  std::optional<std::chrono::duration<double, std::milli>> age() const noexcept;
  // Writes the history as a snapshot. Any thread may call it; a scan waits for a few series at most, and never for
  // the sink. The journal starts again with the first scan that is not in the snapshot.
  void save(const SnapshotSink& sink);
  // Returns the scans since the last call (history/journal.hpp); empty before the first call.
  JournalWriter::Taken takeJournal();

  struct Restored {
    const char* problem = nullptr; // if set, nothing was restored
    std::uint32_t series = 0;
    std::uint64_t samples = 0;
    std::int64_t movedMs = 0; // how far the clock was set since the snapshot was saved
  };
  // Must be called before the first scan. Skips series for which the table has no room.
  Restored restore(std::span<const std::uint8_t> bytes, std::int64_t wallMs, std::int64_t bootMs);
  struct RestoredJournal {
    std::size_t bytes = 0; // size of the valid records from the start
    std::uint32_t scans = 0;
    std::uint64_t samples = 0;
  };
  // Must be called after restore(), with the oldest journal first. Adds the scans that are newer than the restored
  // ones.
  RestoredJournal restoreJournal(std::span<const std::uint8_t> bytes, std::int64_t wallMs, std::int64_t bootMs);
  void missed() noexcept { ++missed_; }

  const ScanOptions& options() const noexcept { return options_; }
  SeriesTable& series() noexcept { return series_; }
  Publication& publication() noexcept { return publication_; }
  Notes& notes() noexcept { return notes_; }
  Reported& reported() noexcept { return reported_; }
  // Processor time of save() in µs. It runs on short-lived threads.
  struct StorageTime {
    std::uint64_t user;
    std::uint64_t system;
  };
  StorageTime storageTime() const noexcept { return {storageUserUs_, storageSystemUs_}; }

private:
  std::int64_t followClock(std::int64_t wallMs, std::int64_t bootMs);
  bool ofThisBoot(const std::string& bootId, std::int64_t savedMs, std::int64_t bootMs) const noexcept;
  void remember(std::int64_t steppedMs);
  void writeJournal(bool stretch);
  void see(const Timeline& timeline, std::uint32_t id, Kind kind, std::uint64_t word, std::uint32_t scan);
  void expire(std::uint32_t firstKept);
  void makeRoom(std::uint32_t scan);
  void forget(std::uint32_t id);
  void sayRefused();

  ScanOptions options_;
  SeriesTable series_;
  Reader reader_;
  Notes notes_;
  Publication publication_;
  std::vector<std::unique_ptr<Collector>> machine_;
  std::unique_ptr<Cgroups> cgroups_;
  std::unique_ptr<Processes> processes_;
  std::vector<std::uint32_t> lastSeen_; // by series id: last scan with a sample
  std::vector<Watch> watches_;          // by series id
  std::vector<StateRow> states_;
  Reported reported_;
  OwnMetrics own_;
  std::atomic<std::uint64_t> storageUserUs_ = 0;
  std::atomic<std::uint64_t> storageSystemUs_ = 0;
  std::atomic<std::chrono::steady_clock::time_point> begun_ = {};
  std::uint64_t scans_ = 0;
  std::uint64_t missed_ = 0;
  std::uint64_t refusedBefore_ = 0; // value at the last makeRoom()
  std::uint64_t turnedAway_ = 0;    // series that did not fit even after makeRoom(), and that are not reported yet
  bool refusedSaid_ = false;
  std::int64_t refusedSaidAt_ = 0;
  std::int64_t timestamp_ = 0; // time of the newest scan
  std::int64_t wallMs_ = 0;    // wall clock at the newest scan
  std::int64_t bootMs_ = 0;
  std::int64_t expiredAt_ = 0; // ms since the boot
  std::int64_t movedMs_ = 0;   // how far the clock was set since the first scan
  std::uint64_t clockSteps_ = 0;
  std::uint64_t scansAhead_ = 0;
  // The boot of the newest restored scan.
  std::string restoredBoot_;
  std::int64_t restoredBootMs_ = 0;
  JournalWriter journal_;
  std::atomic<bool> journaling_ = false;
  bool stretch_ = false; // the journal must start again; protected by the history's lock
};

} // namespace stellwerk
