// Files of /proc and of cgroups. Programs choose their names, arguments and variables, so they control a part of the text.
#include "scanner/cgroups/mounts.hpp"
#include "scanner/cgroups/name.hpp"
#include "scanner/host/pressure_line.hpp"
#include "scanner/processes/files.hpp"

using namespace stellwerk;

extern "C" int LLVMFuzzerTestOneInput(const char* bytes, std::size_t size) {
  const std::string_view text(bytes, size);
  parseProcessStat(text);
  parseProcessStatus(text);
  parseProcessIo(text);
  parseRunStamp(text);
  parseEnvironment(text);
  parsePressure(text, true);
  const auto mounts = parseCgroupMounts(text, "/fake");
  if (const CgroupMount* naming = namingHierarchy(mounts)) {
    if (const auto path = cgroupPathOf(text, *naming)) {
      cgroupName(*path);
    }
  }
  return 0;
}
