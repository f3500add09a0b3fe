// Collects the metrics of all cgroups, v1 and v2.
#pragma once

#include "scanner/cgroups/files.hpp"
#include "scanner/cgroups/identity.hpp"
#include "scanner/cgroups/mounts.hpp"
#include "scanner/collector.hpp"
#include "scanner/files/flat_names.hpp"

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

class Cgroups final : public Collector {
public:
  Cgroups(std::vector<CgroupMount> mounts, const std::string& procRoot, bool pressureAverages);
  void collect(ScanContext& context) override;
  // Called when a process is found in a group. If the group is unknown, the next scan searches for all groups. This
  // happens once for each name, because some groups exist only in the naming hierarchy.
  void meet(const std::string& group) {
    due_ = due_ || (!knows(group) && met_.insert(group).second);
  }
  bool knows(const std::string& group) const { return names_.contains(group); }
  // Groups with files that could not be read in this scan (EACCES, EPERM).
  std::uint64_t refused() const noexcept { return refused_; }

private:
  struct Slot {
    std::string metric; // empty: not collected
    std::string device;
    Kind kind = Kind::Counter;
    std::uint32_t multiply = 1;
    std::uint32_t divide = 1;
    CgroupPart part = CgroupPart::None;
    SeriesRef ref = {};
  };
  struct File {
    const CgroupFile* what;
    std::string path;
    KeptFile kept;
    int absent = 0; // errno of a missing file, kept until the next search for groups
    FlatNames<Slot> slots;
    std::string setting = {}; // the last text, if the file is a setting
  };
  // Values of one group in one scan, from which metrics of two files are computed.
  using Parts = std::array<std::optional<std::uint64_t>, 6>; // by CgroupPart
  struct Group {
    CgroupIdentity identity;
    std::vector<File> files;
    std::uint32_t look = 0; // the last search that found the group
    std::uint64_t scans = 0; // since it was created
    Slot workingSet{"cgroup.memory.working_set", {}, Kind::Integer};
    Slot swap{"cgroup.swap.current", {}, Kind::Integer};
    Slot swapMax{"cgroup.swap.max", {}, Kind::Integer};
  };
  struct Hierarchy {
    CgroupMount mount;
    std::vector<const CgroupFile*> files;
  };
  // A file with the number of groups. A changed number means that groups were created or removed.
  struct Count {
    std::string path;
    KeptFile kept = {};
    std::string text = {};
  };

  // A file of a group that is being read.
  struct Reading {
    ScanContext& context;
    Group& group;
    File& file;
    Parts& parts;
  };

  bool mayHaveChanged(ScanContext& context);
  void look(ScanContext& context);
  void walk(Hierarchy& hierarchy, const std::string& relative, unsigned depth);
  void read(ScanContext& context, Group& group, File& file, Parts& parts);
  static Slot slotOf(const CgroupField& field);
  static Slot slotNamed(const CgroupFile& what, std::string_view name);
  void readNumbers(const Reading& reading, std::string_view text);
  void readPairs(const Reading& reading, std::string_view text);
  void readDevices(const Reading& reading, std::string_view text);
  void readPressure(const Reading& reading, std::string_view text);
  void put(ScanContext& context, const Group& group, Slot& slot, std::uint64_t value);
  const std::string& deviceName(std::string_view numbers, const std::string& sysRoot);

  bool pressureAverages_;
  std::vector<Hierarchy> hierarchies_;
  std::vector<Count> counts_;
  std::map<std::string, Group> groups_; // by path relative to the root of the hierarchy
  std::set<std::string> names_;
  std::set<std::string> met_; // names that no search has found
  std::map<std::string, std::string, std::less<>> devices_;
  std::string scratch_;
  std::uint32_t looks_ = 0;
  std::uint64_t lookedAt_ = 0;
  std::uint64_t refused_ = 0;
  bool due_ = true;
};

} // namespace stellwerk
