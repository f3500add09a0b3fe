// The files PATH.meta and PATH.values, in which a process exports its metrics. Both are untrusted input.
#pragma once

#include "base/fd.hpp"
#include "scanner/cgroups/identity.hpp"
#include "scanner/collector.hpp"
#include "scanner/processes/meta.hpp"

#include <optional>
#include <set>
#include <string>
#include <sys/stat.h>
#include <utility>
#include <vector>

namespace stellwerk {

using OwnedLabel = std::pair<std::string, std::string>;

// The process whose root leads to the file, and its data for labels.
struct ValuesOwner {
  std::uint32_t pid;
  const CgroupIdentity* cgroup; // null: none
  const std::string& appname;   // used if there is no cgroup
};

struct StateRow {
  std::vector<OwnedLabel> labels;
  std::uint64_t since; // ms since the epoch; 0: the state has ended
  std::string text;
};

// (device, inode) of the files read in this scan. Child processes inherit the variable with the path, and each file
// counts once.
using SeenInodes = std::set<std::pair<dev_t, ino_t>>;

// Limit of the series that the applications of one cgroup may have, so that one group cannot fill the whole table.
inline constexpr std::uint32_t kMostSeriesOfGroup = 20'000;

// The remaining limit of one cgroup in the current scan.
struct ValuesRoom {
  std::uint32_t left = kMostSeriesOfGroup;
  std::uint32_t refused = 0;
};

class ValuesFile {
public:
  explicit ValuesFile(std::string path) : path_(std::move(path)) {}
  ValuesFile(const ValuesFile&) = delete;
  ValuesFile& operator=(const ValuesFile&) = delete;
  ~ValuesFile() { close(); }

  void collect(ScanContext& context, const ValuesOwner& owner, SeenInodes& seen, std::vector<StateRow>& states,
               ValuesRoom& room);
  // Must also be called when the labels of the owner have changed.
  void close() noexcept;

private:
  // There may be tens of thousands. Their encoded keys need a quarter of the memory of the labels.
  struct Slot {
    ValueType type;
    std::uint32_t offset;
    SeriesRef ref;
    HeldKey key;
  };
  struct StateSlot {
    std::uint32_t size;
    std::uint32_t offset;
    std::vector<OwnedLabel> labels;
  };
  enum class Opened { Ready, Nothing };

  Opened open(ScanContext& context, const ValuesOwner& owner);
  void readMeta(ScanContext& context, const ValuesOwner& owner);
  void label(ScanContext& context, const ValuesOwner& owner, Meta&& meta);
  bool replaced() const noexcept;
  bool keep(FdBudget& budget, unsigned descriptors) noexcept;
  void publish(ScanContext& context, const char* bytes, ValuesRoom& room);
  bool readStates(ScanContext& context, std::vector<StateRow>& states);
  Opened refuse(ScanContext& context, const ValuesOwner& owner, const char* reason, const std::string& what);

  std::string path_;
  Fd meta_;
  Fd values_;
  FdBudget* budget_ = nullptr; // set while the descriptors count against the budget
  unsigned counted_ = 0;
  struct stat metaSeen_ = {};
  // The parsed content of the .meta file `metaSeen_`. It is kept while the file is unchanged, even without an open
  // descriptor.
  struct Contents {
    bool known = false;
    const char* refusedFor = nullptr;
    std::string why;
  };
  Contents contents_;
  std::pair<dev_t, ino_t> inode_;
  std::uint64_t size_ = 0;
  std::vector<Slot> slots_;
  std::vector<StateSlot> states_;
  // Set while this version of the file is refused.
  const char* refusedFor_ = nullptr;
  std::string refusal_; // the last message, kept also for closed files, so that it is printed only once
};

} // namespace stellwerk
