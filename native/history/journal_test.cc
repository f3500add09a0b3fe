#include "history/journal.hpp"
#include "history/snapshot.hpp"

#include <gtest/gtest.h>

#include <cstring>
#include <map>
#include <random>

namespace stellwerk {
namespace {

constexpr const char* kBoot = "6f3f8e0a-0000-4000-8000-000000000001";
using Words = std::map<std::string, std::uint64_t>;

struct Journal {
  // Records one scan. The ids and kinds follow from the keys.
  void scan(const Words& words, bool stretch = false) {
    stamp += 2000;
    writer.begin(stamp, stamp - 1000, kBoot, stretch);
    for (const auto& [key, word] : words) {
      const auto id = static_cast<std::uint32_t>(std::stoul(key.substr(3)));
      if (!writer.knows(id)) {
        writer.add(id, key, static_cast<Kind>(id % 3));
      }
      writer.see(id, word);
    }
    writer.end();
  }
  JournalWriter writer;
  std::int64_t stamp = 0;
};

Words present(const JournalReader& reader) {
  Words words;
  for (const auto& series : reader.series()) {
    if (series.present) {
      words[series.key] = series.word;
    }
  }
  return words;
}

TEST(Journal, TellsOfEachScanWhatWasSeen) {
  std::mt19937_64 random(7);
  Journal journal;
  std::vector<Words> scans;
  for (int scan = 0; scan < 200; ++scan) {
    Words words;
    for (int id = 0; id < 40; ++id) {
      if (random() % 4 != 0) {
        const std::uint64_t extremes[] = {0, ~std::uint64_t{0}, std::uint64_t{1} << 63, (std::uint64_t{1} << 63) - 1};
        words["key" + std::to_string(id)] = random() % 3 == 0   ? extremes[random() % 4]
                                            : random() % 2 == 0 ? static_cast<std::uint64_t>(id)
                                                                : random() >> random() % 64;
      }
    }
    journal.scan(words, scan == 120);
    scans.push_back(words);
  }
  const JournalWriter::Taken taken = journal.writer.take();
  EXPECT_NE(taken.stretchAt, JournalWriter::Taken::kNone);
  EXPECT_TRUE(journal.writer.take().bytes.empty());
  JournalReader reader(taken.bytes);
  for (std::size_t scan = 0; scan < scans.size(); ++scan) {
    ASSERT_TRUE(reader.next()) << scan;
    ASSERT_EQ(reader.timestamp(), 2000 * static_cast<std::int64_t>(scan + 1));
    ASSERT_EQ(reader.bootMs(), reader.timestamp() - 1000);
    ASSERT_EQ(reader.stretch(), scan == 0 || scan == 120);
    ASSERT_EQ(present(reader), scans[scan]) << scan;
  }
  EXPECT_EQ(reader.bootId(), kBoot);
  EXPECT_FALSE(reader.next());
  EXPECT_EQ(reader.read(), taken.bytes.size());

  // The part from the start of the last stretch is readable by itself.
  JournalReader rest(std::span(taken.bytes).subspan(taken.stretchAt));
  ASSERT_TRUE(rest.next());
  EXPECT_EQ(present(rest), scans[120]);
}

TEST(Journal, TakesLittleForWhatStaysAsItWas) {
  Journal journal;
  Words words;
  for (int id = 0; id < 1000; ++id) {
    words["key" + std::to_string(id)] = 1'000'000;
  }
  journal.scan(words);
  journal.writer.take();
  words["key500"] += 3;
  journal.scan(words);
  EXPECT_LT(journal.writer.take().bytes.size(), 40u);
}

TEST(Journal, GivesAnIdToAnotherSeries) {
  Journal journal;
  journal.scan({{"key1", 5}, {"key2", 6}});
  journal.writer.forget(1);
  journal.writer.begin(9000, 8000, kBoot, false);
  journal.writer.add(1, "other", Kind::Counter);
  journal.writer.see(1, 7);
  journal.writer.see(2, 6);
  journal.writer.end();
  const auto taken = journal.writer.take();
  JournalReader reader(taken.bytes);
  ASSERT_TRUE(reader.next() && reader.next());
  EXPECT_EQ(present(reader), (Words{{"key2", 6}, {"other", 7}}));
}

TEST(Journal, BeginsAnewWhereNobodyTookIt) {
  Journal journal;
  Words words;
  std::mt19937_64 random(9);
  for (int id = 0; id < 600; ++id) {
    words["key" + std::to_string(id)] = 0;
  }
  for (int scan = 0; scan < 4000; ++scan) {
    for (auto& [key, word] : words) {
      word = random();
    }
    journal.scan(words);
  }
  const auto taken = journal.writer.take();
  EXPECT_LE(taken.bytes.size(), JournalWriter::kMostBytes);
  ASSERT_EQ(taken.stretchAt, 0u);
  JournalReader reader(taken.bytes);
  while (reader.next()) {
  }
  EXPECT_EQ(reader.read(), taken.bytes.size());
  EXPECT_EQ(present(reader), words);
}

// Updates the checksums, so that the test reaches the checks behind them.
void mend(std::vector<std::uint8_t>& bytes) {
  for (std::size_t at = 0; at + 8 <= bytes.size();) {
    std::uint32_t size = 0;
    std::memcpy(&size, &bytes[at], sizeof size);
    if (size > bytes.size() - at - 8) {
      return;
    }
    const std::uint32_t sum = crc32c(std::span(bytes).subspan(at + 8, size));
    std::memcpy(&bytes[at + 4], &sum, sizeof sum);
    at += 8 + size;
  }
}

TEST(Journal, OfAnyBytesIsSafe) {
  std::mt19937_64 random(11);
  Journal journal;
  for (int scan = 0; scan < 20; ++scan) {
    journal.scan({{"key1", random()}, {"key2", static_cast<std::uint64_t>(scan)}, {"key3", 4}}, scan == 10);
  }
  const auto whole = journal.writer.take().bytes;
  for (int round = 0; round < 5000; ++round) {
    auto bytes = whole;
    for (auto changes = random() % 4 + 1; changes > 0; --changes) {
      bytes[random() % bytes.size()] = static_cast<std::uint8_t>(random());
    }
    bytes.resize(bytes.size() - random() % 100);
    if (round % 4 != 0) {
      mend(bytes);
    }
    JournalReader reader(bytes);
    while (reader.next()) {
    }
    EXPECT_LE(reader.read(), bytes.size());
  }
}

} // namespace
} // namespace stellwerk
