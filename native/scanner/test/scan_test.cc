// Complete scans: time stamps, history, snapshots and expiry, on simulated folders and on this machine.
#include "fixture.hpp"

#include <bit>

using namespace stellwerk;
using namespace stellwerk::test;

namespace {

constexpr const char* kBoot = "6f3f8e0a-0000-4000-8000-000000000001";
constexpr const char* kNextBoot = "6f3f8e0a-0000-4000-8000-000000000002";
constexpr std::int64_t kKeep = 3'600'000;
constexpr std::uint32_t kMost = 100'000;

struct Host {
  explicit Host(std::int64_t keepMs = 3'600'000, std::uint32_t maxSeries = 100'000, const std::string& boot = kBoot) {
    machine.write("proc/uptime", "100.25 200.50\n");
    machine.write("proc/loadavg", "0.20 0.18 0.12 1/80 11206\n");
    machine.write("proc/stat", "cpu  1 2 3 4 5 6 7 8 9 10\ncpu0 1 2 3 4 5 6 7 8 9 10\nctxt 77\nbtime 1000\nprocesses 5\n");
    machine.write("proc/meminfo", "MemTotal:     1000 kB\nHugePages_Total:  3\nActive(anon): 5 kB\n");
    machine.write("proc/net/dev", "Inter-|   Receive        |  Transmit\n face |bytes packets|bytes packets\n  lo: 1 2 3 4\neth0:1:5 6 7 8\n");
    machine.write("proc/net/netstat", "TcpExt: ListenDrops MaxConn\nTcpExt: 4 -1\n");
    machine.write("proc/diskstats", "8 0 sda 1 2 3 4 5 6 7 8 9 10 11\n7 0 loop0 1 2 3 4 5 6 7 8 9 10 11\n");
    machine.write("proc/pressure/cpu", "some avg10=0.00 avg60=0.00 avg300=0.00 total=31\n");
    fs::create_directories(machine.path + "/sys/fs/cgroup");
    scan = std::make_unique<Scan>(ScanOptions{2000, keepMs, machine.path + "/proc", machine.path + "/sys", maxSeries,
                                              ProcessMetrics::ByPid, false, false, boot});
  }
  void at(std::int64_t wallMs, std::int64_t bootMs) { scan->scan(wallMs, bootMs); }
  std::optional<std::uint64_t> value(const LabelMap& labels) const { return valueOf(scan->series(), labels); }
  std::vector<std::pair<std::int64_t, std::uint64_t>> past(const LabelMap& labels) const {
    std::vector<std::pair<std::int64_t, std::uint64_t>> samples;
    const auto id = idOf(scan->series(), labels);
    scan->publication().withHistory([&](const History& history) {
      const Timeline& line = history.timeline();
      history.read(*id, line.first(), line.end(),
                   [&](std::uint32_t at, std::uint64_t word) { samples.emplace_back(line.at(at), word); });
    });
    return samples;
  }
  std::vector<std::int64_t> stamps() const {
    std::vector<std::int64_t> all;
    for (const auto& [stamp, word] : past({{"metric", "uptime"}})) {
      all.push_back(stamp);
    }
    return all;
  }
  TempDir machine;
  std::unique_ptr<Scan> scan;
};

std::vector<std::uint8_t> saved(Scan& scan) {
  std::vector<std::uint8_t> bytes;
  scan.save(sinkInto(bytes));
  return bytes;
}

TEST(Scan, HasTheMachinesNumbers) {
  Host host;
  host.at(1'000'000, 0);
  EXPECT_EQ(host.value({{"metric", "uptime"}}), std::bit_cast<std::uint64_t>(100.25));
  EXPECT_EQ(host.value({{"metric", "proc_total"}}), 80u);
  EXPECT_EQ(host.value({{"metric", "last_pid"}}), 11'206u);
  EXPECT_EQ(host.value({{"metric", "cpu.idle"}}), 4u);
  EXPECT_EQ(host.value({{"cpu", "0"}, {"metric", "cpu.steal"}}), 8u);
  EXPECT_EQ(host.value({{"metric", "cpu.ctxt"}}), 77u);
  EXPECT_EQ(host.value({{"metric", "memory.MemTotal"}}), 1'024'000u);
  EXPECT_EQ(host.value({{"metric", "memory.HugePages_Total"}}), 3u);
  EXPECT_EQ(host.value({{"metric", "memory.Active(anon)"}}), 5120u);
  EXPECT_EQ(host.value({{"interface", "lo"}, {"metric", "net.interface.tx.packets"}}), 4u);
  EXPECT_EQ(host.value({{"interface", "eth0:1"}, {"metric", "net.interface.rx.bytes"}}), 5u);
  EXPECT_EQ(host.value({{"metric", "net.TcpExt.ListenDrops"}}), 4u);
  EXPECT_FALSE(host.value({{"metric", "net.TcpExt.MaxConn"}}));
  EXPECT_EQ(host.value({{"device", "sda"}, {"metric", "disk.read.bytes"}}), 1536u);
  EXPECT_FALSE(host.value({{"device", "loop0"}, {"metric", "disk.read.bytes"}}));
  EXPECT_EQ(host.value({{"metric", "psi.cpu.some.total"}}), 31u);
}

TEST(Scan, LosesOnlyTheNumbersOfAMissingFile) {
  Host host;
  host.at(1000, 0);
  fs::remove(host.machine.path + "/proc/loadavg");
  fs::remove(host.machine.path + "/proc/meminfo");
  auto fresh = std::make_unique<Scan>(host.scan->options());
  fresh->scan(1000, 0);
  EXPECT_FALSE(valueOf(fresh->series(), {{"metric", "load_avg_1min"}}));
  EXPECT_TRUE(valueOf(fresh->series(), {{"metric", "uptime"}}));
}

using Stamps = std::vector<std::int64_t>;

TEST(Scan, MovesItsStampsWithAClockThatIsSet) {
  Host host;
  host.at(10'000'000, 0);
  host.at(10'002'000, 2000);
  constexpr std::int64_t kHour = 3'600'000;
  // The clock is an hour ahead for two scans.
  host.at(10'004'000 + kHour, 4000);
  EXPECT_EQ(host.stamps(), (Stamps{10'000'000 + kHour, 10'002'000 + kHour, 10'004'000 + kHour}));
  host.at(10'006'000 + kHour, 6000);
  host.at(10'008'000, 8000);
  EXPECT_EQ(host.stamps(), (Stamps{10'000'000, 10'002'000, 10'004'000, 10'006'000, 10'008'000}));
  EXPECT_EQ(host.scan->publication().snapshot().timestamp, 10'008'000);
  // The clock is set days ahead and back. No sample expires because of it.
  host.at(10'010'000 + 100 * kHour, 10'000);
  host.at(10'012'000 - 2 * kHour, 12'000);
  host.at(10'014'000, 14'000);
  EXPECT_EQ(host.stamps().size(), 8u);
  EXPECT_EQ(host.stamps().front(), 10'000'000);
  EXPECT_EQ(host.stamps().back(), 10'014'000);
}

TEST(Scan, LeavesItsStampsWhereTheClockIsSlewed) {
  Host host;
  host.at(1'000'000, 0);
  host.at(1'002'150, 2000);
  host.at(1'004'000, 4000);
  EXPECT_EQ(host.stamps(), (Stamps{1'000'000, 1'002'150, 1'004'000}));
  EXPECT_TRUE(host.scan->notes().take().empty());
  // Less than a scan interval, but still a step.
  host.at(1'005'500, 6000);
  EXPECT_EQ(host.stamps(), (Stamps{999'500, 1'001'650, 1'003'500, 1'005'500}));
}

TEST(Scan, DoesNotTakeThePauseBetweenReadingTwoClocksForAStep) {
  Host host;
  host.at(1'000'000, 0);
  host.at(1'000'004, 3);
  host.at(1'000'006, 6);
  host.at(1'000'060, 20);
  EXPECT_EQ(host.scan->publication().health().clockSteps, 0u);
  EXPECT_TRUE(host.scan->notes().take().empty());
  EXPECT_EQ(host.stamps(), (Stamps{1'000'000, 1'000'004, 1'000'006, 1'000'060}));
}

TEST(Scan, SaysAndCountsHowOftenAClockWasSet) {
  Host host;
  host.at(100'000, 0);
  host.at(102'000, 2000);
  host.at(99'000, 4000);
  Health health = host.scan->publication().health();
  EXPECT_EQ(health.clockAheadMs, 0);
  EXPECT_EQ(health.clockSteps, 1u);
  EXPECT_EQ(health.clockMovedMs, -5000);
  EXPECT_EQ(host.scan->publication().snapshot().movedMs, -5000);
  EXPECT_EQ(host.scan->notes().take(), (std::vector<std::string>{"the clock was set back by 5000 ms: the history moves with it"}));
  host.at(86'501'000, 6000);
  health = host.scan->publication().health();
  EXPECT_EQ(health.clockSteps, 2u);
  EXPECT_EQ(host.scan->notes().take(),
            (std::vector<std::string>{"the clock was set forward by 86400000 ms: the history moves with it"}));
  // After a suspend both clocks have advanced, so nobody has set the clock.
  host.at(90'101'500, 3'606'000);
  EXPECT_TRUE(host.scan->notes().take().empty());
}

TEST(Scan, MarksASeriesThatDoesWhatItNeverDid) {
  Host host;
  std::int64_t time = 0;
  std::uint64_t pages = 1000;
  auto scans = [&](int count, std::uint64_t more) {
    for (int i = 0; i < count; ++i) {
      time += 2000;
      pages += more + static_cast<std::uint64_t>(time / 2000 % 3);
      host.machine.write("proc/stat", "cpu  1 2 3 4 5 6 7 8 9 10\nctxt " + std::to_string(pages) + "\nbtime 1000\nprocesses 5\n");
      host.at(time, time);
    }
    return host.scan->publication().anomalies();
  };
  EXPECT_TRUE(scans(300, 20)->empty());
  EXPECT_TRUE(scans(Watch::kInARow - 1, 2000)->empty()) << "one burst is no anomaly";
  EXPECT_TRUE(scans(1, 20)->empty());
  const std::int64_t begun = time + 2000;
  const auto marked = scans(Watch::kInARow, 2000);
  ASSERT_EQ(marked->size(), 1u);
  EXPECT_EQ(marked->front().id, *idOf(host.scan->series(), {{"metric", "cpu.ctxt"}}));
  EXPECT_GT(marked->front().score, Watch::kBeyond);
  EXPECT_EQ(marked->front().since, begun);
  // The anomaly is over.
  EXPECT_TRUE(scans(1, 20)->empty());

  // The learned averages survive a restart.
  const auto bytes = saved(*host.scan);
  auto after = std::make_unique<Scan>(host.scan->options());
  ASSERT_EQ(after->restore(bytes, time + 1, time + 1).problem, nullptr);
  host.scan = std::move(after);
  EXPECT_EQ(scans(Watch::kInARow, 2000)->size(), 1u);
}

TEST(Scan, RemembersWhatItHasSeenAndNoMore) {
  Host host;
  writeProcess(host.machine, {});
  const LabelMap labels{{"metric", "user_time"}, {"pid", "100"}};
  std::vector<std::pair<std::int64_t, std::uint64_t>> wanted;
  for (std::uint64_t scan = 1; scan <= 200; ++scan) {
    const std::uint64_t ticks = scan * scan;
    writeStat(host.machine, {.userTime = ticks});
    host.at(static_cast<std::int64_t>(scan) * 2000, static_cast<std::int64_t>(scan) * 2000);
    wanted.emplace_back(scan * 2000, ticks);
  }
  EXPECT_EQ(host.past(labels), wanted);
  // The snapshot holds the values of the last scan.
  const SnapshotView view = host.scan->publication().snapshot();
  EXPECT_EQ(view.generation, 200u);
  EXPECT_EQ(view.memory->values[*idOf(host.scan->series(), labels)], 40'000u);
}

TEST(Scan, LeavesASnapshotAloneForTwoMoreScans) {
  Host host;
  host.at(1000, 0);
  const auto id = *idOf(host.scan->series(), {{"metric", "uptime"}});
  const SnapshotView view = host.scan->publication().snapshot();
  for (int scan = 2; scan <= 3; ++scan) {
    host.machine.write("proc/uptime", std::to_string(100 + scan) + ".25 200.50\n");
    host.at(scan * 1000, scan * 1000);
    EXPECT_EQ(view.memory->values[id], std::bit_cast<std::uint64_t>(100.25));
  }
  EXPECT_EQ(host.value({{"metric", "uptime"}}), std::bit_cast<std::uint64_t>(103.25));
}

TEST(Scan, ForgetsDeadProcessesAfterTheirHourAndUsesTheirIdsAgain) {
  Host host(600'000);
  writeProcess(host.machine, {});
  host.at(1000, 0);
  host.at(1001, 0); // the scanner's own metrics describe the previous scan
  const std::uint32_t with = host.scan->series().count();
  const auto id = *idOf(host.scan->series(), {{"metric", "rss"}, {"pid", "100"}});
  fs::remove_all(host.machine.path + "/proc/100");
  const std::uint32_t generation = host.scan->series().keyGeneration();
  for (std::int64_t now = 3000; now < 590'000; now += 20'000) {
    host.at(now, now);
  }
  EXPECT_EQ(host.scan->series().count(), with);
  for (std::int64_t now = 590'000; now < 720'000; now += 20'000) {
    host.at(now, now);
  }
  EXPECT_EQ(host.scan->series().count(), with - 8);
  EXPECT_FALSE(host.scan->series().used(id));
  EXPECT_GT(host.scan->series().keyGeneration(), generation);
  // Short-lived processes do not increase the number of series.
  for (std::uint32_t pid = 200; pid < 400; ++pid) {
    writeProcess(host.machine, {.pid = pid});
    host.at(720'000 + pid * 100'000, 720'000 + pid * 100'000);
    host.at(722'000 + pid * 100'000, 722'000 + pid * 100'000);
    fs::remove_all(host.machine.path + "/proc/" + std::to_string(pid));
  }
  EXPECT_LE(host.scan->series().size(), with + 8 * 8);
}

TEST(Scan, TellsOfItselfAndOfTheProgramAroundIt) {
  Host host;
  host.scan->reported().set({{{"cantal", "websocket.clients", {}}, {Kind::Integer, 3}}});
  host.scan->reported().set({{{"cantal", "carbon.dropped", {}}, {Kind::Counter, 7}}});
  host.scan->reported().set({{{"global", "errors_occured", {}}, {Kind::Counter, 1}}});
  EXPECT_TRUE(host.scan->reported().update(std::vector<double>{2}));
  EXPECT_FALSE(host.scan->reported().update(std::vector<double>{-1}));
  EXPECT_FALSE(host.scan->reported().update(std::vector<double>{3, 4}));
  host.at(1000, 0);
  host.scan->missed();
  host.scan->notes().reject("bad-meta", "refused", true);
  host.at(3000, 2000);
  host.at(5000, 4000);
  const auto own = [&](const char* metric) { return host.value({{"group", "cantal"}, {"metric", metric}}); };
  EXPECT_EQ(own("websocket.clients"), 3u);
  EXPECT_EQ(own("carbon.dropped"), 7u);
  EXPECT_EQ(host.value({{"group", "global"}, {"metric", "errors_occured"}}), 2u);
  EXPECT_EQ(own("scan.missed"), 1u);
  EXPECT_GT(own("scan.files_read"), 5u);
  EXPECT_GT(own("history.bytes"), 1000u);
  EXPECT_GT(own("scan.duration"), 0u);
  for (const char* phase : {"scan.machine", "scan.cgroups", "scan.processes", "scan.values", "scan.history"}) {
    EXPECT_TRUE(own(phase)) << phase;
    EXPECT_LE(own(phase), own("scan.duration")) << phase;
  }
  EXPECT_EQ(host.value({{"group", "cantal"}, {"metric", "values.rejected"}, {"reason", "bad-meta"}}), 1u);
  EXPECT_EQ(host.past({{"group", "cantal"}, {"metric", "websocket.clients"}}).size(), 3u);
}

TEST(Scan, HasATopOnItsSeriesAndCountsWhatItRefuses) {
  Host host(3'600'000, 20);
  for (int scan = 1; scan <= 5; ++scan) {
    host.at(scan * 1000, scan * 1000);
  }
  EXPECT_EQ(host.scan->series().count(), 20u);
  const Health health = host.scan->publication().health();
  EXPECT_GT(health.refusedSeries, 0u);
  EXPECT_EQ(health.series, 20u);
  EXPECT_EQ(host.scan->notes().take().size(), 1u) << "said once a minute";
  // A new process is refused again.
  writeProcess(host.machine, {.pid = 300});
  for (int scan = 60; scan <= 62; ++scan) {
    host.at(scan * 1000, scan * 1000);
  }
  const auto said = host.scan->notes().take();
  ASSERT_EQ(said.size(), 1u);
  EXPECT_TRUE(said[0].ends_with("new series: there are 20 already (--max-metrics)")) << said[0];
}

TEST(Scan, GivesTheRoomOfEndedSeriesToNewOnes) {
  Host host(kKeep, 300);
  writeProcess(host.machine, {.pid = 100});
  const auto rss = [](std::uint32_t pid) {
    return LabelMap{{"metric", "rss"}, {"pid", std::to_string(pid)}};
  };
  std::int64_t now = 0;
  const auto scan = [&] {
    now += 2000;
    host.at(now, now);
  };
  scan();
  constexpr std::uint32_t kLast = 400;
  for (std::uint32_t pid = 200; pid <= kLast; ++pid) {
    writeProcess(host.machine, {.pid = pid});
    scan();
    scan();
    ASSERT_TRUE(host.value(rss(pid))) << pid;
    fs::remove_all(host.machine.path + "/proc/" + std::to_string(pid));
    scan();
  }
  EXPECT_EQ(host.scan->series().refused(), 0u);
  EXPECT_EQ(host.past(rss(100)).size(), 1 + 3 * (kLast - 199)) << "what lives keeps all it has";
  EXPECT_EQ(host.past({{"metric", "uptime"}}).size(), 1 + 3 * (kLast - 199));
  // The series of the processes that ended first are removed.
  std::uint32_t oldest = 200;
  while (!idOf(host.scan->series(), rss(oldest))) {
    ++oldest;
  }
  EXPECT_GT(oldest, 350u);
  for (std::uint32_t pid = oldest + 1; pid <= kLast; ++pid) {
    EXPECT_TRUE(idOf(host.scan->series(), rss(pid))) << pid;
  }

  // More new series than the free ones: they appear one scan later.
  for (std::uint32_t pid = 500; pid < 510; ++pid) {
    writeProcess(host.machine, {.pid = pid});
  }
  scan();
  scan();
  scan();
  for (std::uint32_t pid = 500; pid < 510; ++pid) {
    EXPECT_TRUE(host.value(rss(pid))) << pid;
  }
  EXPECT_TRUE(host.scan->notes().take().empty());
}

TEST(Scan, OfAnyKernelTextIsSafe) {
  Host host;
  Mutator mutator(19);
  const char* files[] = {"uptime", "loadavg", "stat", "meminfo", "net/dev", "net/netstat", "diskstats", "pressure/cpu"};
  std::map<std::string, std::string> texts;
  for (const char* file : files) {
    std::ifstream in(host.machine.path + "/proc/" + file);
    texts[file] = std::string(std::istreambuf_iterator<char>(in), {});
  }
  std::int64_t now = 0;
  for (int round = 0; round < 400; ++round) {
    for (const auto& [file, text] : texts) {
      host.machine.write("proc/" + file, mutator.mutate(text));
    }
    if (round % 20 == 0) { // from the first scan on
      host.scan = std::make_unique<Scan>(host.scan->options());
    }
    now += 1000;
    host.at(now, now);
  }
}

TEST(Scan, OfThisMachineSeesThisProcess) {
  Scan scan({2000, 3'600'000, "/proc", "/sys", 100'000});
  for (int round = 1; round <= 3; ++round) {
    scan.scan(round * 1000, round * 1000);
  }
  const auto rows = scan.publication().processes();
  const auto self = std::find_if(rows->begin(), rows->end(), [](const ProcessRow& row) {
    return row.stat.pid == static_cast<std::uint32_t>(getpid());
  });
  ASSERT_NE(self, rows->end());
  EXPECT_EQ(self->status.uid, getuid());
  EXPECT_GT(self->stat.rssPages, 100u);
}

TEST(Scan, GoesOnAfterARestartWithAHole) {
  Host before;
  before.at(1'000'000, 0);
  const std::uint64_t first = before.scan->series().count();
  before.machine.write("proc/uptime", "102.25 200.50\n");
  before.at(1'002'000, 2000);
  const std::uint64_t second = before.scan->series().count();
  const auto bytes = saved(*before.scan);

  Host after;
  const Scan::Restored restored = after.scan->restore(bytes, 1'060'000, 60'000);
  EXPECT_EQ(restored.problem, nullptr);
  EXPECT_EQ(restored.samples, first + second);
  EXPECT_EQ(restored.movedMs, 0);
  after.at(1'060'000, 60'000);
  const auto word = [](double value) { return std::bit_cast<std::uint64_t>(value); };
  EXPECT_EQ(after.past({{"metric", "uptime"}}),
            (std::vector<std::pair<std::int64_t, std::uint64_t>>{
                {1'000'000, word(100.25)}, {1'002'000, word(102.25)}, {1'060'000, word(100.25)}}));
}

TEST(Scan, FindsOutAfterARestartWhatTheClockWasSetBy) {
  Host before;
  for (int i = 0; i < 3; ++i) {
    before.at(9'000'000 + i * 2000, 50'000 + i * 2000);
  }
  const auto bytes = saved(*before.scan);
  for (const std::int64_t set : {-5'000'000, -700, 700, 5'000'000}) {
    Host after;
    EXPECT_EQ(after.scan->restore(bytes, 9'010'000 + set, 60'000).movedMs, set);
    after.at(9'010'000 + set, 60'000);
    EXPECT_EQ(after.stamps(), (Stamps{9'000'000 + set, 9'002'000 + set, 9'004'000 + set, 9'010'000 + set}));
  }
}

TEST(Scan, KeepsTheHistoryOfTheBootBefore) {
  Host before;
  for (int i = 0; i < 3; ++i) {
    before.at(9'000'000 + i * 2000, 50'000 + i * 2000);
  }
  const auto bytes = saved(*before.scan);
  const auto reboot = [&](std::int64_t now) {
    auto after = std::make_unique<Host>(kKeep, kMost, kNextBoot);
    EXPECT_EQ(after->scan->restore(bytes, now, 1000).problem, nullptr);
    after->at(now, 1000);
    return after;
  };
  EXPECT_EQ(reboot(9'100'000)->stamps(), (Stamps{9'000'000, 9'002'000, 9'004'000, 9'100'000}));

  // The clock starts in 1970, and NTP sets it later.
  auto host = reboot(5000);
  EXPECT_EQ(host->stamps(), (Stamps{999, 2999, 4999, 5000}));
  EXPECT_EQ(host->scan->notes().take().size(), 1u);
  // A restart of the agent in between has no effect.
  Host again(kKeep, kMost, kNextBoot);
  again.scan->restore(saved(*host->scan), 7000, 3000);
  again.at(7000, 3000);
  again.at(9'109'000, 5000);
  EXPECT_EQ(again.stamps(), (Stamps{9'000'000, 9'002'000, 9'004'000, 9'105'000, 9'107'000, 9'109'000}));

  // Samples that are too old are removed.
  EXPECT_EQ(reboot(100'000'000)->stamps().size(), 1u);
}

TEST(Scan, TakesASnapshotThatDoesNotTellOfItsBoot) {
  Host before(kKeep, kMost, "");
  before.at(9'000'000, 1000);
  const auto bytes = saved(*before.scan);
  Host after;
  EXPECT_EQ(after.scan->restore(bytes, 9'060'000, 61'000).problem, nullptr);
  after.at(9'060'000, 61'000);
  EXPECT_EQ(after.stamps(), (Stamps{9'000'000, 9'060'000}));
}

using Bytes = std::vector<std::uint8_t>;

Bytes joined(Bytes bytes, const Bytes& more) {
  bytes.insert(bytes.end(), more.begin(), more.end());
  return bytes;
}

// Scans at intervals of two seconds. One file changes at each scan; another exists only in the first seven.
void scanFrom(Host& host, int first, int end) {
  for (int i = first; i < end; ++i) {
    host.machine.write("proc/uptime", std::to_string(i) + ".25 200.50\n");
    if (i >= 7) {
      host.machine.write("proc/loadavg", "");
    }
    host.at(9'000'000 + i * 2000, 50'000 + i * 2000);
  }
}

TEST(Scan, TakesFromTheJournalWhatCameAfterTheSnapshot) {
  Host before;
  before.scan->takeJournal();
  scanFrom(before, 0, 4);
  const Bytes former = before.scan->takeJournal().bytes;
  const auto snapshot = saved(*before.scan);
  scanFrom(before, 4, 10);
  const auto taken = before.scan->takeJournal();
  EXPECT_EQ(taken.stretchAt, 0u) << "it begins anew behind a snapshot";
  scanFrom(before, 10, 11);

  for (const bool withSnapshot : {true, false}) {
    Host after;
    if (withSnapshot) {
      ASSERT_EQ(after.scan->restore(snapshot, 9'020'000, 70'000).problem, nullptr);
    }
    const auto restored = after.scan->restoreJournal(joined(former, taken.bytes), 9'020'000, 70'000);
    EXPECT_EQ(restored.scans, withSnapshot ? 6u : 10u);
    EXPECT_EQ(restored.bytes, former.size() + taken.bytes.size());
    EXPECT_EQ(after.scan->restoreJournal(taken.bytes, 9'020'000, 70'000).scans, 0u) << "each scan is taken once";
    scanFrom(after, 10, 11);
    for (const char* metric : {"uptime", "load_avg_1min", "cpu.ctxt", "memory.MemTotal"}) {
      EXPECT_EQ(after.past({{"metric", metric}}), before.past({{"metric", metric}})) << metric;
    }
  }
}

TEST(Scan, LosesOfADamagedJournalOnlyWhatLiesBehind) {
  Host before;
  before.scan->takeJournal();
  scanFrom(before, 0, 4);
  const Bytes whole = before.scan->takeJournal().bytes;
  scanFrom(before, 4, 5);
  const Bytes last = before.scan->takeJournal().bytes;
  Host cut;
  const auto restored =
      cut.scan->restoreJournal(joined(whole, Bytes(last.begin(), last.end() - 1)), 9'030'000, 80'000);
  EXPECT_EQ(restored.scans, 4u);
  EXPECT_EQ(restored.bytes, whole.size());
  for (std::size_t at = 0; at < whole.size(); at += 7) {
    Bytes damaged = whole;
    damaged[at] ^= 0x10;
    Host host;
    EXPECT_LT(host.scan->restoreJournal(damaged, 9'030'000, 80'000).scans, 4u) << at;
    host.at(9'030'000, 80'000);
  }
}

TEST(Scan, TakesNothingOfADamagedSnapshot) {
  Host before;
  before.at(1'000'000, 0);
  auto bytes = saved(*before.scan);
  bytes[bytes.size() / 2] ^= 1;
  Host after;
  EXPECT_NE(after.scan->restore(bytes, 2'000'000, 1000).problem, nullptr);
  EXPECT_EQ(after.scan->series().count(), 0u);
}

} // namespace
