#include "scanner/export/metrics.hpp"
#include "scanner/export/text.hpp"

#include <optional>
#include <unistd.h>

namespace stellwerk {
namespace {

// USER_HZ (time(7)). Times since boot are reported in milliseconds.
constexpr double kMsPerTick = 10;

class Row {
public:
  explicit Row(std::string& out) : out_(out) {}

  void number(std::string_view name, double value) {
    key(name);
    putNumber(out_, value);
  }
  void number(std::string_view name, const std::optional<std::uint64_t>& value) {
    if (value) {
      number(name, static_cast<double>(*value));
    } else {
      null(name);
    }
  }
  void text(std::string_view name, std::string_view value) {
    key(name);
    std::string scratch;
    putJsonText(out_, repaired(value, scratch));
  }
  // Writes null if the process is in no cgroup.
  void textOrNull(std::string_view name, const std::string* value) {
    if (value != nullptr && !value->empty()) {
      text(name, *value);
    } else {
      null(name);
    }
  }

private:
  void null(std::string_view name) {
    key(name);
    out_ += "null";
  }
  void key(std::string_view name) {
    out_ += before_;
    before_ = ',';
    out_ += '"';
    out_ += name;
    out_ += "\":";
  }

  std::string& out_;
  char before_ = '{';
};

void put(std::string& out, const ProcessRow& process, double pageSize) {
  const auto plain = [](auto value) { return static_cast<double>(value); };
  const auto& [stat, status, io, name, cmdline, cgroup, fds, oomScore, startTimestamp] = process;
  Row row(out);
  row.number("pid", plain(stat.pid));
  row.number("ppid", plain(stat.ppid));
  row.number("uid", plain(status.uid));
  row.number("gid", plain(status.gid));
  row.text("name", name);
  row.text("state", {&stat.state, 1});
  row.number("vsize", plain(stat.vsize));
  row.number("rss", plain(stat.rssPages) * pageSize);
  row.number("swap", plain(status.swap));
  row.number("num_threads", plain(stat.threads));
  row.number("num_fds", fds);
  row.number("start_time", plain(stat.startTime) * kMsPerTick);
  row.number("start_timestamp", startTimestamp);
  row.number("user_time", plain(stat.userTime));
  row.number("system_time", plain(stat.systemTime));
  row.number("child_user_time", plain(stat.childUserTime));
  row.number("child_system_time", plain(stat.childSystemTime));
  row.text("cmdline", cmdline == nullptr ? std::string_view() : std::string_view(*cmdline));
  row.number("read_bytes", io.readBytes);
  row.number("write_bytes", io.writeBytes);
  row.number("voluntary_ctxt_switches", status.voluntarySwitches);
  row.number("nonvoluntary_ctxt_switches", status.involuntarySwitches);
  row.number("oom_score", oomScore);
  row.textOrNull("cgroup", cgroup == nullptr ? nullptr : &cgroup->name);
  row.textOrNull("container", cgroup == nullptr ? nullptr : &cgroup->container);
  row.textOrNull("runtime", cgroup == nullptr ? nullptr : &cgroup->runtime);
  out += '}';
}

} // namespace

Exported exportProcesses(Scan& scan, std::string_view head) {
  const auto pageSize = static_cast<double>(sysconf(_SC_PAGESIZE));
  const std::int64_t timestamp = scan.publication().snapshot().timestamp;
  const auto rows = scan.publication().processes();
  Exported exported;
  std::string& out = exported.bytes;
  out = head;
  out += R"("timestamp":)";
  putNumber(out, timestamp);
  out += R"(,"all":[)";
  for (const ProcessRow& row : *rows) {
    if (&row != rows->data()) {
      out += ',';
    }
    put(out, row, pageSize);
  }
  out += "]}";
  return exported;
}

} // namespace stellwerk
