#include "sync/digests.hpp"

#include "hash/blake2b.hpp"

#include <gtest/gtest.h>
#include <random>
#include <vector>

namespace stellwerk {
namespace {

TEST(Digests, OfManyMessagesEqualThoseOfEachAlone) {
  std::mt19937 random(1);
  const std::size_t sizes[] = {0, 1, 127, 128, 129, 255, 256, 257, 5000};
  for (std::size_t round = 0; round < 200; ++round) {
    std::vector<std::vector<std::uint8_t>> contents(round % 12);
    for (auto& content : contents) {
      content.resize(sizes[random() % std::size(sizes)]);
      for (auto& byte : content) {
        byte = static_cast<std::uint8_t>(random());
      }
    }
    const std::vector<Message> messages(contents.begin(), contents.end());
    std::vector<ChunkDigest> digests(messages.size());
    digestAll(messages, digests.data());
    for (std::size_t index = 0; index < messages.size(); ++index) {
      ChunkDigest expected;
      Blake2b hash(expected.size());
      hash.update(messages[index]);
      hash.finish(expected.data());
      ASSERT_EQ(digests[index], expected) << "round " << round << ", message " << index;
    }
  }
}

} // namespace
} // namespace stellwerk
