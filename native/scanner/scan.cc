#include "scanner/scan.hpp"

#include "history/snapshot.hpp"

#include "base/number.hpp"
#include "base/thread.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>
#include <fcntl.h>

namespace stellwerk {
namespace {

using Clock = std::chrono::steady_clock;

// How often series without samples in the kept history are removed.
constexpr std::int64_t kExpireEveryMs = 60'000;
constexpr std::int64_t kSayRefusedEveryMs = 60'000;
// The share of maxSeries that is kept free for new series. A busy host starts fewer within one scan.
constexpr std::uint32_t kFreeShare = 16;
// The two clocks may run at different speeds. A difference up to this share of the elapsed time, and up to this limit,
// does not mean that the clock was set. NTP adjusts by a thousandth, chrony by a twelfth at most.
constexpr std::int64_t kSlewedShare = 10;
constexpr std::int64_t kMostSlewedMs = 1'000;
// The clocks are read one after the other, in whole milliseconds, and the thread may pause between the two.
constexpr std::int64_t kReadApartMs = 50;
// The same limit for the time in which no agent ran.
constexpr std::int64_t kMostSlewedAsideMs = 200;

double microsSince(Clock::time_point start) {
  return std::chrono::duration<double, std::micro>(Clock::now() - start).count();
}

std::string readText(const std::string& path) {
  Reader reader{FdBudget(0)};
  KeptFile file;
  std::string_view text;
  return file.read(reader, AT_FDCWD, path.c_str(), text, ReadWhole::Loop) ? std::string(text) : std::string();
}

std::vector<CgroupMount> findCgroups(const ScanOptions& options) {
  auto mounts = parseCgroupMounts(readText(options.procRoot + "/self/mountinfo"), options.sysRoot);
  for (CgroupMount& mount : mounts) {
    if (!mount.unified) {
      continue;
    }
    const std::string controllers = readText(mount.path + "/cgroup.controllers");
    Cursor cursor(controllers);
    for (std::string_view word = cursor.word(); !word.empty(); word = cursor.word()) {
      mount.controllers.emplace_back(word);
    }
  }
  return mounts;
}

// How far the clock was set between a scan and now, computed from both clocks.
std::int64_t steppedAside(std::int64_t stamp, std::int64_t stampBootMs, std::int64_t wallMs, std::int64_t bootMs) {
  const std::int64_t off = wallMs - stamp - (bootMs - stampBootMs);
  return std::abs(off) > kMostSlewedAsideMs ? off : 0;
}

} // namespace

// Defined here, so that other files need not compile the members' destructors.
Scan::~Scan() = default;

Scan::Scan(ScanOptions options)
    : options_(std::move(options)), series_(options_.maxSeries), reader_(FdBudget::ofProcess()),
      publication_(options_.keepHistoryMs) {
  for (auto make : {makeUptime, makeLoadAverage, makeCpuStat, makeMemInfo, makeVmStat, makeOpenFiles, makeNetInterfaces,
                    makeDisks, makePressure, makeNetCounters, makeNetSnmp6, makeSocketStat, makeFileSystems,
                    makeHardwareSensors, makeMdArrays}) {
    machine_.push_back(make(options_));
  }
  auto mounts = findCgroups(options_);
  const CgroupMount* naming = namingHierarchy(mounts);
  const std::optional<CgroupMount> named = naming == nullptr ? std::nullopt : std::optional(*naming);
  cgroups_ = std::make_unique<Cgroups>(std::move(mounts), options_.procRoot, options_.pressureAverages);
  processes_ = std::make_unique<Processes>(options_.procRoot, named, options_.processMetrics, *cgroups_);
}

double Scan::scan(std::int64_t wallMs, std::int64_t bootMs) {
  const Clock::time_point start = Clock::now();
  const std::int64_t steppedMs = followClock(wallMs, bootMs);
  ++scans_;
  reader_.filesRead = 0;
  series_.beginScan();
  ScanContext context{series_, reader_, notes_, options_.procRoot, options_.sysRoot, scans_, bootMs_};
  std::map<std::string, double> phases;
  auto timed = [&phases](const char* name, auto work) {
    const Clock::time_point begin = Clock::now();
    work();
    phases[name] = microsSince(begin);
  };
  timed("machine", [&] {
    for (const auto& collector : machine_) {
      collector->collect(context);
    }
  });
  timed("cgroups", [&] { cgroups_->collect(context); });
  timed("processes", [&] { processes_->collect(context); });
  states_.clear();
  timed("values", [&] { processes_->collectValues(context, states_); });
  own_.put(context, publication_.health(), reported_);
  timed("history", [&] { remember(steppedMs); });
  sayRefused();

  publication_.publish(series_, scans_, timestamp_, movedMs_);
  Health health;
  health.scans = scans_;
  health.missedScans = missed_;
  health.phasesUs = std::move(phases);
  health.series = series_.count();
  health.refusedSeries = series_.refused();
  health.filesRead = reader_.filesRead;
  health.historyBytes = publication_.withHistory([](const History& history) { return history.bytes(); });
  health.denied = processes_->denied();
  if (cgroups_->refused() > 0) {
    health.denied["cgroup"] = {cgroups_->refused(), EACCES};
  }
  health.clockAheadMs = std::max<std::int64_t>(0, timestamp_ - wallMs_);
  scansAhead_ += health.clockAheadMs > 0 ? 1 : 0;
  health.scansAhead = scansAhead_;
  health.clockSteps = clockSteps_;
  health.clockMovedMs = movedMs_;
  health.lastScanMs = microsSince(start) / 1000;
  const double lasted = health.lastScanMs;
  publication_.publish(processes_->table(),
                       std::make_shared<const std::vector<StateRow>>(states_), timestamp_, std::move(health));
  begun_ = start;
  return lasted;
}

std::optional<std::chrono::duration<double, std::milli>> Scan::age() const noexcept {
  const Clock::time_point begun = begun_;
  return begun == Clock::time_point() ? std::nullopt
                                      : std::optional<std::chrono::duration<double, std::milli>>(Clock::now() - begun);
}

void Scan::save(const SnapshotSink& sink) {
  const ThreadName name("storage");
  const ThreadTime before = threadTime();
  const auto counted = [&] {
    const ThreadTime now = threadTime();
    storageUserUs_ += now.userUs - before.userUs;
    storageSystemUs_ += now.systemUs - before.systemUs;
  };
  constexpr std::uint32_t kSeriesAtOnce = 64;
  SnapshotWriter writer = publication_.withHistory([this](const History& history) {
    stretch_ = true;
    return SnapshotWriter(history.timeline(), options_.bootId);
  });
  for (std::uint32_t from = 0;; from += kSeriesAtOnce) {
    const bool more = publication_.withHistory([&](const History& history) {
      // Holds both locks, so that no id gets another key in the meantime.
      std::lock_guard lock(series_.keysMutex());
      const std::uint32_t end = std::min(from + kSeriesAtOnce, series_.keyCount());
      for (std::uint32_t id = from; id < end; ++id) {
        if (const auto key = series_.key(id)) {
          history.save(id, *key, series_.keyKind(id), writer);
        }
      }
      return end < series_.keyCount();
    });
    if (!more) {
      break;
    }
    writer.flush(sink);
  }
  writer.finish(sink);
  counted();
}

JournalWriter::Taken Scan::takeJournal() {
  journaling_ = true;
  return journal_.take();
}

bool Scan::ofThisBoot(const std::string& bootId, std::int64_t savedMs, std::int64_t bootMs) const noexcept {
  return !options_.bootId.empty() && bootId == options_.bootId && savedMs <= bootMs;
}

Scan::Restored Scan::restore(std::span<const std::uint8_t> bytes, std::int64_t wallMs, std::int64_t bootMs) {
  // Checks the whole snapshot before using any of it, so that a damaged one leaves an empty history.
  Restored restored;
  std::optional<BootClock> clock;
  for (const bool taking : {false, true}) {
    SnapshotReader reader;
    restored.problem = reader.open(bytes);
    if (restored.problem != nullptr) {
      return restored;
    }
    const auto& stamps = reader.stamps();
    const auto scans = static_cast<std::uint32_t>(stamps.size());
    publication_.withHistory([&](History& history) {
      if (taking && scans > 0) {
        // The boot clock shows how far the wall clock was set since then.
        const bool sameBoot = clock && ofThisBoot(clock->id, clock->ms, bootMs);
        const std::uint32_t former = sameBoot ? clock->formerScans : scans;
        if (sameBoot) {
          restored.movedMs = steppedAside(stamps.back(), clock->ms, wallMs, bootMs);
        }
        for (std::uint32_t scan = 0; scan < scans; ++scan) {
          history.beginScan(stamps[scan] + (scan >= former ? restored.movedMs : sameBoot ? clock->formerDisplacedMs : 0));
          if (scan + 1 == former) {
            history.endFormerBoot();
          }
        }
        restoredBoot_ = clock ? clock->id : std::string();
        restoredBootMs_ = clock ? clock->ms : 0;
      }
      const std::uint32_t firstKept = taking ? history.timeline().first() : 0;
      SeriesRef ref;
      Kind kind{};
      for (std::uint32_t i = 0; i < reader.series(); ++i) {
        bool wellFormed = false;
        const bool sound = reader.next(
            [&](const SnapshotReader::Series& series) {
              kind = series.kind;
              std::vector<Label> labels;
              wellFormed = checkKey(series.key, labels);
              ref = taking && wellFormed ? series_.intern(labels, kind) : SeriesRef{};
            },
            [&](std::uint32_t scan, std::uint64_t word) {
              if (taking && ref.id < series_.size() && scan >= firstKept) {
                history.restore(ref.id, kind, scan, word);
                lastSeen_.resize(series_.size());
                watches_.resize(series_.size());
                see(history.timeline(), ref.id, kind, word, scan);
                ++restored.samples;
              }
            });
        if (!sound || !wellFormed) {
          restored.problem = "one of its series makes no sense";
          return;
        }
        restored.series += taking ? 1 : 0;
      }
      clock = reader.clock();
    });
    if (restored.problem != nullptr) {
      return restored;
    }
  }
  return restored;
}

Scan::RestoredJournal Scan::restoreJournal(std::span<const std::uint8_t> bytes, std::int64_t wallMs, std::int64_t bootMs) {
  RestoredJournal restored;
  JournalReader reader(bytes);
  std::vector<SeriesRef> refs;
  while (reader.next()) {
    restored.bytes = reader.read();
    if (reader.stretch()) {
      refs.clear();
    }
    refs.resize(reader.series().size());
    publication_.withHistory([&](History& history) {
      const Timeline& timeline = history.timeline();
      const bool any = timeline.first() != timeline.end();
      const std::int64_t newest = any ? timeline.at(timeline.end() - 1) : Timeline::kAnyStamp;
      const bool sameBoot = ofThisBoot(reader.bootId(), reader.bootMs(), bootMs);
      const bool follows = reader.bootId() == restoredBoot_;
      const bool known = follows ? reader.bootMs() <= restoredBootMs_ : !sameBoot && reader.timestamp() <= newest;
      // Scans of an earlier boot cannot follow scans of this boot.
      if (known || (!sameBoot && timeline.formerEnd() != timeline.end())) {
        return;
      }
      std::int64_t stamp = reader.timestamp();
      if (sameBoot) {
        stamp = std::max(stamp + steppedAside(stamp, reader.bootMs(), wallMs, bootMs), timeline.leastNext());
      } else if (stamp <= newest) {
        stamp = newest + reader.bootMs() - restoredBootMs_; // the clock was set back at that time
      }
      restoredBoot_ = reader.bootId();
      restoredBootMs_ = reader.bootMs();
      const std::uint32_t scan = history.beginScan(stamp, reader.bootMs());
      if (!sameBoot) {
        history.endFormerBoot();
      }
      ++restored.scans;
      for (std::size_t i = 0; i < refs.size(); ++i) {
        const JournalReader::Series& series = reader.series()[i];
        if (!series.present) {
          continue;
        }
        std::vector<Label> labels;
        if (refs[i].id == SeriesRef::kNone && checkKey(series.key, labels)) {
          refs[i] = series_.intern(labels, series.kind);
          lastSeen_.resize(series_.size());
          watches_.resize(series_.size());
        }
        if (refs[i].id < series_.size()) {
          history.append(refs[i].id, series.kind, series.word);
          see(timeline, refs[i].id, series.kind, series.word, scan);
          ++restored.samples;
        }
      }
    });
  }
  return restored;
}

// Records the time of this scan. Returns how far the clock was set since the last one.
std::int64_t Scan::followClock(std::int64_t wallMs, std::int64_t bootMs) {
  std::int64_t steppedMs = 0;
  if (scans_ > 0) {
    const std::int64_t elapsed = bootMs - bootMs_;
    const std::int64_t off = wallMs - wallMs_ - elapsed;
    steppedMs = std::abs(off) > std::clamp(elapsed / kSlewedShare, kReadApartMs, kMostSlewedMs) ? off : 0;
  }
  if (steppedMs != 0) {
    ++clockSteps_;
    movedMs_ += steppedMs;
    notes_.say("the clock was set " + std::string(steppedMs > 0 ? "forward" : "back") + " by " +
               std::to_string(std::abs(steppedMs)) + " ms: the history moves with it");
  }
  wallMs_ = wallMs;
  bootMs_ = bootMs;
  return steppedMs;
}

// Limits the messages, because a full table refuses series at each scan.
void Scan::sayRefused() {
  if (turnedAway_ == 0 || (refusedSaid_ && bootMs_ - refusedSaidAt_ < kSayRefusedEveryMs)) {
    return;
  }
  notes_.say("refused " + std::to_string(turnedAway_) + " new series: there are " + std::to_string(options_.maxSeries) +
             " already (--max-metrics)");
  turnedAway_ = 0;
  refusedSaid_ = true;
  refusedSaidAt_ = bootMs_;
}

void Scan::see(const Timeline& timeline, std::uint32_t id, Kind kind, std::uint64_t word, std::uint32_t scan) {
  const std::uint32_t before = lastSeen_[id];
  const bool known = before >= timeline.first() && before < scan;
  watches_[id].see(kind, word, known ? static_cast<double>(timeline.at(scan) - timeline.at(before)) / 1000 : 0, scan);
  lastSeen_[id] = scan;
}

void Scan::remember(std::int64_t steppedMs) {
  lastSeen_.resize(series_.size());
  watches_.resize(series_.size());
  auto anomalies = std::make_shared<std::vector<Anomaly>>();
  bool stretch = false;
  std::int64_t earlierMs = 0;
  std::uint32_t scan = 0;
  const std::uint32_t firstKept = publication_.withHistory([&](History& history) {
    const Timeline& timeline = history.timeline();
    history.moveClock(steppedMs);
    timestamp_ = std::max(wallMs_, timeline.leastNext());
    scan = history.beginScan(timestamp_, bootMs_);
    stretch = std::exchange(stretch_, false);
    earlierMs = timeline.formerDisplaced();
    for (std::uint32_t id = 0; id < series_.size(); ++id) {
      if (series_.fresh(id)) {
        history.append(id, series_.kind(id), series_.value(id));
        see(timeline, id, series_.kind(id), series_.value(id), scan);
        const Watch& watch = watches_[id];
        if (watch.anomalous()) {
          anomalies->push_back({id, watch.score(), timeline.at(std::max(watch.since(), timeline.first()))});
        }
      }
    }
    return timeline.first();
  });
  publication_.publish(std::move(anomalies));
  if (scans_ == 1 && earlierMs > 0) {
    notes_.say("the history of the boot before is newer than the clock: it is told " + std::to_string(earlierMs) +
               " ms earlier");
  }
  if (journaling_) {
    writeJournal(stretch);
  }
  if (bootMs_ - expiredAt_ >= kExpireEveryMs) {
    expiredAt_ = bootMs_;
    expire(firstKept);
  }
  makeRoom(scan);
}

void Scan::writeJournal(bool stretch) {
  journal_.begin(timestamp_, bootMs_, options_.bootId, stretch);
  for (std::uint32_t id = 0; id < series_.size(); ++id) {
    if (series_.fresh(id)) {
      if (!journal_.knows(id)) {
        journal_.add(id, *series_.key(id), series_.kind(id));
      }
      journal_.see(id, series_.value(id));
    }
  }
  journal_.end();
}

void Scan::expire(std::uint32_t firstKept) {
  for (std::uint32_t id = 0; id < series_.size(); ++id) {
    if (series_.used(id) && lastSeen_[id] < firstKept) {
      forget(id);
    }
  }
}

void Scan::forget(std::uint32_t id) {
  publication_.withHistory([id](History& history) { history.erase(id); });
  series_.expire(id);
  journal_.forget(id);
  watches_[id] = {};
}

// Short-lived processes leave series for an hour. If new series would not fit, removes these early, starting with the
// oldest. Never removes a series that this scan has seen. Removes many at once, because readers must check all keys
// again after each removal.
void Scan::makeRoom(std::uint32_t scan) {
  const auto refused = static_cast<std::uint32_t>(std::min<std::uint64_t>(series_.refused() - refusedBefore_, options_.maxSeries));
  refusedBefore_ = series_.refused();
  const std::uint32_t share = options_.maxSeries / kFreeShare;
  const std::uint32_t wanted = std::max(share, refused);
  const std::uint32_t room = options_.maxSeries - std::min(options_.maxSeries, series_.count());
  if (room >= wanted || (refused == 0 && room >= share / 2)) {
    return;
  }
  std::vector<std::uint32_t> ended;
  for (std::uint32_t id = 0; id < series_.size(); ++id) {
    if (series_.used(id) && lastSeen_[id] != scan) {
      ended.push_back(id);
    }
  }
  const std::size_t count = std::min<std::size_t>(ended.size(), wanted - room);
  std::nth_element(ended.begin(), ended.begin() + static_cast<std::ptrdiff_t>(count), ended.end(),
                   [this](std::uint32_t a, std::uint32_t b) { return lastSeen_[a] < lastSeen_[b]; });
  ended.resize(count);
  turnedAway_ += refused - std::min<std::uint64_t>(refused, room + count);
  for (const std::uint32_t id : ended) {
    forget(id);
  }
}

} // namespace stellwerk
