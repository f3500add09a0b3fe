// A snapshot whose checksum is right, because the fuzzer cannot guess one: history/snapshot.hpp.
#include "history/snapshot.hpp"

using namespace stellwerk;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* input, std::size_t size) {
  std::vector<std::uint8_t> bytes(input, input + size);
  const std::uint32_t checksum = crc32c(bytes);
  for (int shift = 0; shift < 32; shift += 8) {
    bytes.push_back(static_cast<std::uint8_t>(checksum >> shift));
  }
  SnapshotReader reader;
  if (reader.open(bytes) != nullptr) {
    return 0;
  }
  bool sound = true;
  for (std::uint32_t left = reader.series(); sound && left > 0; --left) {
    sound = reader.next([](const SnapshotReader::Series&) {},
                        [&](std::uint32_t stamp, std::uint64_t) {
                          if (stamp >= reader.stamps().size()) {
                            __builtin_trap();
                          }
                        });
  }
  if (sound) {
    reader.clock();
  }
  return 0;
}
