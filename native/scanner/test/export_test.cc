// Other threads read while scans run: they see consistent data and never delay a scan.
#include "fixture.hpp"
#include "scanner/export/labels.hpp"
#include "scanner/export/metrics.hpp"
#include "scanner/scan_thread.hpp"

#include <atomic>
#include <thread>

using namespace stellwerk;
using namespace stellwerk::test;
using namespace std::chrono_literals;

namespace {

const JsonRequest kAll{"{", true, true, 100'000, std::nullopt, 100'000};

// A program with two counters that are always equal, and a third metric whose name changes at each write.
struct ExportedMachine : TempDir {
  ExportedMachine() {
    FakeProcess program;
    program.environ = "CANTAL_PATH=/app";
    program.environ += '\0';
    writeProcess(*this, program);
    step(0);
  }
  void step(std::uint64_t value) const {
    replace("root/app.values", words({value, value, value}));
    const std::string name = std::to_string(value / 8 % 500);
    replace("root/app.meta", "counter 8: {\"metric\":\"a\"}\ncounter 8: {\"metric\":\"b\"}\nlevel 8 signed: {\"metric\":\"c" + name + "\"}\n");
  }
  ScanOptions options() const { return {1, 2'000, path + "/proc", path + "/sys", 1000}; }
};

std::string valueIn(const std::string& json, const std::string& name) {
  const std::size_t row = json.find("{\"name\":\"" + name + "\"");
  const std::size_t value = json.find("\"value\":", row);
  return row == std::string::npos ? "" : json.substr(value, json.find(',', value) - value);
}

void readAll(SharedScan& shared, std::uint64_t& answers) {
  Scan& scan = shared.scan;
  Pattern all;
  const std::string json = exportJson(scan, kAll, all).bytes;
  ASSERT_EQ(valueIn(json, "a"), valueIn(json, "b"));
  JsonRequest sampled = kAll;
  sampled.since = 0;
  ASSERT_TRUE(exportJson(scan, sampled, all).bytes.ends_with("\"left_out\":0}"));
  ASSERT_TRUE(exportExposition(scan, {true, true}, all).bytes.ends_with("# EOF\n"));
  const SnapshotView view = scan.publication().snapshot();
  const std::vector<std::uint64_t> before(view.memory->values.get(), view.memory->values.get() + view.count);
  // A range-for would not keep the pointer alive.
  const auto processes = scan.publication().processes();
  for (const ProcessRow& row : *processes) {
    ASSERT_EQ(row.name, "web");
  }
  ASSERT_GT(scan.publication().health().scans, 0u);
  std::this_thread::sleep_for(5ms);
  ASSERT_TRUE(std::equal(before.begin(), before.end(), view.memory->values.get())) << "a view changed under its reader";
  ++answers;
}

TEST(SharedScan, IsReadByTwoThreadsWhileAThirdScans) {
  const ExportedMachine machine;
  const auto shared = std::make_shared<SharedScan>(machine.options());
  std::atomic<std::uint64_t> told = 0;
  std::atomic<bool> over = false;
  std::uint64_t answers[2] = {};
  shared->scan.scan(wallMs(), bootMs());
  {
    const auto listening = shared->listen([&] { ++told; });
    ScanThread scanning(shared->scan, [&] { shared->tell(); });
    std::thread readers[2];
    for (int i = 0; i < 2; ++i) {
      readers[i] = std::thread([&, i, number = shareScan(shared)] {
        const auto own = sharedScan(number);
        const auto also = own->listen([] {});
        while (!over && !testing::Test::HasFatalFailure()) {
          readAll(*own, answers[i]);
        }
      });
    }
    for (std::uint64_t value = 1; value < 1500; ++value) {
      machine.step(value);
      std::this_thread::sleep_for(1ms);
    }
    over = true;
    for (std::thread& reader : readers) {
      reader.join();
    }
  }
  EXPECT_GT(told, 100u);
  EXPECT_GT(std::min(answers[0], answers[1]), 10u);
}

TEST(SharedScan, IsFoundForAsLongAsSomebodyHoldsIt) {
  const ExportedMachine machine;
  auto shared = std::make_shared<SharedScan>(machine.options());
  const std::uint64_t number = shareScan(shared);
  EXPECT_EQ(shareScan(shared), number);
  auto other = sharedScan(number);
  shared.reset();
  EXPECT_EQ(sharedScan(number), other);
  other.reset();
  EXPECT_EQ(sharedScan(number), nullptr);
  EXPECT_EQ(sharedScan(0), nullptr);
}

std::string asJson(std::string_view text) {
  std::string scratch;
  std::string out;
  putJsonText(out, repaired(text, scratch));
  return out;
}

TEST(ExportText, IsValidWhateverTheBytes) {
  EXPECT_EQ(asJson("plain text, longer than a word"), "\"plain text, longer than a word\"");
  EXPECT_EQ(asJson("long enough \"\\\n\x01 é"), R"("long enough \"\\\n\u0001 é")");
  // The Unicode Standard, table 3-8: U+FFFD replaces each maximal part of an invalid sequence.
  EXPECT_EQ(asJson("a\xf1\x80\x80\xe1\x80\xc2\x62\x80\x63\x80\xbf\x64"), "\"a\ufffd\ufffd\ufffdb\ufffdc\ufffd\ufffdd\"");
  EXPECT_EQ(asJson("\xed\xa0\x80"), "\"\ufffd\ufffd\ufffd\"");
}

TEST(ExportText, OrdersAsUtf16) {
  EXPECT_TRUE(lessAsUtf16("", "a"));
  EXPECT_FALSE(lessAsUtf16("a", "a"));
  EXPECT_TRUE(lessAsUtf16("\U00010000", "\uffee"));
  EXPECT_TRUE(lessAsUtf16("\ud7ff", "\U0010ffff"));
  EXPECT_TRUE(lessAsUtf16("\U00010000", "\U00010001"));
}

} // namespace
