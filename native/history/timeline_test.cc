#include "history/timeline.hpp"

#include <gtest/gtest.h>

#include <random>

namespace stellwerk {
namespace {

std::vector<std::int64_t> told(const Timeline& line) {
  std::vector<std::int64_t> all;
  for (std::uint32_t scan = line.first(); scan != line.end(); ++scan) {
    all.push_back(line.at(scan));
  }
  return all;
}

using Stamps = std::vector<std::int64_t>;

TEST(Timeline, MovesWithTheClock) {
  Timeline line(10'000);
  line.push(5000);
  line.push(7000);
  line.move(100'000);
  line.push(109'000);
  EXPECT_EQ(told(line), (Stamps{105'000, 107'000, 109'000}));
  line.move(-100'000);
  line.push(11'000);
  EXPECT_EQ(told(line), (Stamps{5000, 7000, 9000, 11'000}));
  line.push(15'500);
  EXPECT_EQ(told(line), (Stamps{7000, 9000, 11'000, 15'500})) << "what is too old goes";
}

TEST(Timeline, LeavesAFormerBootWhereItWas) {
  Timeline line(100'000);
  line.push(5000);
  line.push(7000);
  line.endFormer();
  line.push(20'000);
  line.move(50'000);
  EXPECT_EQ(told(line), (Stamps{5000, 7000, 70'000}));
  line.move(-65'000);
  EXPECT_EQ(told(line), (Stamps{-10'000, -8000, 5000})) << "they make room";
  line.move(65'000);
  EXPECT_EQ(told(line), (Stamps{5000, 7000, 70'000}));
}

TEST(Timeline, PutsAFormerBootThatIsNewerBeforeThisOne) {
  Timeline line(100'000);
  line.push(80'000);
  line.push(82'000);
  line.endFormer();
  line.push(1000);
  EXPECT_EQ(told(line), (Stamps{-1001, 999, 1000}));
  EXPECT_EQ(line.formerDisplaced(), 81'001);
  line.move(90'000);
  EXPECT_EQ(told(line), (Stamps{80'000, 82'000, 91'000}));
  EXPECT_EQ(line.formerDisplaced(), 0);
}

TEST(Timeline, RisesWhateverTheClockDoes) {
  std::mt19937_64 random(4);
  for (int round = 0; round < 200; ++round) {
    Timeline line(30'000);
    std::int64_t clock = 1'000'000;
    for (int scan = 0; scan < 100; ++scan) {
      if (random() % 5 == 0) {
        const auto step = static_cast<std::int64_t>(random() % 2'000'000) - 1'000'000;
        line.move(step);
        clock += step;
      }
      if (scan == 10) {
        line.endFormer();
        clock += static_cast<std::int64_t>(random() % 200'000) - 100'000;
      }
      clock += 2000;
      line.push(std::max(clock, line.leastNext()));
      const Stamps all = told(line);
      ASSERT_TRUE(std::is_sorted(all.begin(), all.end(), std::less_equal<>()));
      ASSERT_EQ(all.back(), clock);
    }
  }
}

} // namespace
} // namespace stellwerk
