// The description of exported values, and the JSON in it: scanner/processes/meta.hpp, scanner/processes/labels_json.hpp.
#include "scanner/processes/labels_json.hpp"
#include "scanner/processes/meta.hpp"

using namespace stellwerk;

extern "C" int LLVMFuzzerTestOneInput(const char* bytes, std::size_t size) {
  const std::string_view text(bytes, size);
  const Meta meta = parseMeta(text);
  for (const MetaEntry& entry : meta.entries) {
    if (std::uint64_t{entry.offset} + entry.size > meta.totalSize) {
      __builtin_trap();
    }
  }
  OwnedLabels labels;
  parseLabels(text, labels);
  if (!validUtf8(lossyUtf8(text))) {
    __builtin_trap();
  }
  return 0;
}
