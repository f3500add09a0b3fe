// /proc/meminfo: proc_meminfo(5). `NAME: VALUE [kB]` lines. Also the cache of ZFS, which MemAvailable does not contain.
#include "base/number.hpp"
#include "scanner/collector.hpp"
#include "scanner/files/flat_names.hpp"

#include <fcntl.h>

namespace stellwerk {
namespace {

class MemInfo final : public Collector {
public:
  explicit MemInfo(const std::string& procRoot)
      : path_(procRoot + "/meminfo"), zfsPath_(procRoot + "/spl/kstat/zfs/arcstats") {}

  void collect(ScanContext& context) override {
    std::string_view text;
    if (!file_.read(context.reader, AT_FDCWD, path_.c_str(), text)) {
      return;
    }
    names_.restart();
    Cursor cursor(text);
    while (!cursor.done()) {
      std::string_view line = cursor.line();
      std::size_t colon = line.find(':');
      if (colon == std::string_view::npos || colon == 0) {
        continue;
      }
      Cursor rest(line.substr(colon + 1));
      std::uint64_t value = 0;
      rest.skipSpaces();
      if (!rest.readUnsigned(value) || value > UINT64_MAX / 1024) {
        continue;
      }
      if (rest.word() == "kB") {
        value *= 1024;
      }
      names_
          .next(line.substr(0, colon),
                [](std::string_view name) { return NamedSeries("memory." + std::string(name), Kind::Integer); })
          .set(context.series, value);
    }
    collectZfs(context);
  }

private:
  // `NAME TYPE VALUE` lines. The cache gives memory back down to its least size.
  void collectZfs(ScanContext& context) {
    std::string_view text;
    if (!zfsFile_.read(context.reader, AT_FDCWD, zfsPath_.c_str(), text)) {
      return;
    }
    std::uint64_t size = 0;
    std::uint64_t least = 0;
    Cursor cursor(text);
    while (!cursor.done()) {
      Cursor line(cursor.line());
      const std::string_view name = line.word();
      line.word();
      line.skipSpaces();
      std::uint64_t value = 0;
      if ((name == "size" || name == "c_min") && line.readUnsigned(value)) {
        (name == "size" ? size : least) = value;
      }
    }
    zfsReclaimable_.set(context.series, size > least ? size - least : 0);
  }

  std::string path_;
  std::string zfsPath_;
  KeptFile zfsFile_;
  NamedSeries zfsReclaimable_{"memory.ZfsReclaimable", Kind::Integer};
  KeptFile file_;
  FlatNames<NamedSeries> names_;
};

} // namespace

std::unique_ptr<Collector> makeMemInfo(const ScanOptions& options) { return std::make_unique<MemInfo>(options.procRoot); }

} // namespace stellwerk
