// A journal whose lengths and checksums are right, because the fuzzer cannot guess them: history/journal.hpp. Each record
// of the input begins with the length of its payload in two bytes.
#include "history/journal.hpp"
#include "history/snapshot.hpp"

#include <algorithm>

using namespace stellwerk;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* input, std::size_t size) {
  std::span<const std::uint8_t> rest(input, size);
  std::vector<std::uint8_t> bytes;
  const auto putNumber = [&](std::uint32_t number) {
    for (int shift = 0; shift < 32; shift += 8) {
      bytes.push_back(static_cast<std::uint8_t>(number >> shift));
    }
  };
  while (rest.size() > 2) {
    const std::size_t wanted = rest[0] | rest[1] << 8;
    const auto payload = rest.subspan(2, std::min(wanted, rest.size() - 2));
    rest = rest.subspan(2 + payload.size());
    putNumber(static_cast<std::uint32_t>(payload.size()));
    putNumber(crc32c(payload));
    bytes.insert(bytes.end(), payload.begin(), payload.end());
  }
  JournalReader reader(bytes);
  while (reader.next()) {
  }
  if (reader.read() > bytes.size()) {
    __builtin_trap();
  }
  return 0;
}
