#include "scanner/export/names.hpp"

#include <algorithm>
#include <array>

namespace stellwerk {
namespace {

bool isUpper(char c) noexcept { return c >= 'A' && c <= 'Z'; }
bool isLower(char c) noexcept { return c >= 'a' && c <= 'z'; }
bool isDigit(char c) noexcept { return c >= '0' && c <= '9'; }

template <std::size_t N> bool isOneOf(std::string_view text, const std::array<std::string_view, N>& all) {
  return std::find(all.begin(), all.end(), text) != all.end();
}

// `text` without `head`, if it begins with `head` and the rest is one of `tails`.
template <std::size_t N>
bool isMade(std::string_view text, std::string_view head, const std::array<std::string_view, N>& tails) {
  return text.starts_with(head) && isOneOf(text.substr(head.size()), tails);
}

template <std::size_t N>
bool beginsWithOne(std::string_view text, std::string_view head, const std::array<std::string_view, N>& tails) {
  return text.starts_with(head) && std::any_of(tails.begin(), tails.end(), [&](std::string_view tail) {
           return text.substr(head.size()).starts_with(tail);
         });
}

constexpr std::array<std::string_view, 3> kProcessMemory{"vsize", "rss", "swap"};
constexpr std::array<std::string_view, 5> kGroupMemory{"current", "peak", "max", "high", "working_set"};

// Metrics in bytes whose names do not contain the unit.
bool inBytes(std::string_view original) {
  return (original.starts_with("memory.") && !original.starts_with("memory.HugePages_")) ||
         isMade(original, "cgroup.memory.", kGroupMemory) || original.starts_with("cgroup.swap.") ||
         isMade(original, "processes.", kProcessMemory);
}

// Characters that `.` does not match: LineTerminator in ECMA-262.
bool hasLineEnd(std::string_view text) {
  return text.find_first_of("\n\r") != std::string_view::npos || text.find("\u2028") != std::string_view::npos ||
         text.find("\u2029") != std::string_view::npos;
}

std::string_view unitOf(std::string_view original) {
  constexpr std::array<std::string_view, 6> kGroupCpu{"usage", "user", "system", "throttled_time", "quota", "period"};
  constexpr std::array<std::string_view, 2> kNoTicks{"ctxt", "forks"};
  if ((original.starts_with("cpu.") && !beginsWithOne(original, "cpu.", kNoTicks)) || original == "user_time" ||
      original == "system_time") {
    return "clock ticks, 100 per second";
  }
  if (original.starts_with("psi.") || isMade(original, "cgroup.cpu.", kGroupCpu)) {
    return "microseconds";
  }
  constexpr std::string_view kDisk = "disk.";
  constexpr std::string_view kTime = "time";
  if (original.starts_with(kDisk) && original.ends_with(kTime) && original.size() >= kDisk.size() + kTime.size() &&
      !hasLineEnd(original)) {
    return "milliseconds";
  }
  if (isOneOf(original, kProcessMemory) || original.find("bytes") != std::string_view::npos ||
      original.starts_with("memory.") || beginsWithOne(original, "cgroup.memory.", kGroupMemory) ||
      original.starts_with("cgroup.swap")) {
    return "bytes";
  }
  return original == "uptime" || original == "idle_time" || original.ends_with("seconds") ? "seconds" : "";
}

// `net.TcpExt.TCPOFOQueue` → `net_tcp_ext_tcpofo_queue`. A single capital letter stays with the next word
// (`SReclaimable`, `DirectMap2M`).
std::string snakeCase(std::string_view text) {
  std::string parted;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    const bool newWord = isUpper(c) && at > 0 &&
                         (isLower(text[at - 1]) || (at > 1 && at + 1 < text.size() && isUpper(text[at - 1]) &&
                                                    isUpper(text[at - 2]) && isLower(text[at + 1])));
    if (newWord) {
      parted += '_';
    }
    parted += c;
  }
  std::string snake;
  const auto put = [&snake](char c) {
    if (isLower(c) || isDigit(c)) {
      snake += c;
    } else if (!snake.empty() && snake.back() != '_') {
      snake += '_';
    }
  };
  for (std::size_t at = 0; at < parted.size(); ++at) {
    const std::string_view rest = std::string_view(parted).substr(at);
    const char before = at == 0 ? ' ' : parted[at - 1];
    if (rest.starts_with("Sec_") && !isUpper(before) && !isLower(before) && !isDigit(before) && before != '_') {
      snake += "secondary";
      at += 2;
    } else if (rest.starts_with("\u212a")) { // KELVIN SIGN, whose lower case is k
      put('k');
      at += 2;
    } else if (rest.starts_with("\u0130")) { // I WITH DOT ABOVE, whose lower case is i and a combining dot
      put('i');
      put('.');
      at += 1;
    } else {
      put(isUpper(parted[at]) ? static_cast<char>(parted[at] - 'A' + 'a') : parted[at]);
    }
  }
  while (snake.ends_with('_')) {
    snake.pop_back();
  }
  return snake;
}

} // namespace

bool ofProcess(const std::vector<Label>& labels) {
  constexpr std::array<std::string_view, 12> kMetrics{
      "vsize",      "rss",         "swap",        "num_threads",             "num_fds",                    "user_time",
      "system_time", "read_bytes", "write_bytes", "voluntary_ctxt_switches", "nonvoluntary_ctxt_switches", "oom_score"};
  constexpr std::array<std::string_view, 5> kLabels{"metric", "pid", "cgroup", "container", "runtime"};
  const std::string_view* const metric = labelOf(labels, "metric");
  return metric != nullptr && isOneOf(*metric, kMetrics) && labelOf(labels, "pid") != nullptr &&
         std::all_of(labels.begin(), labels.end(), [&](const Label& label) { return isOneOf(label.first, kLabels); });
}

std::string helpOf(std::string_view original, std::string_view type) {
  std::string help(original.empty() ? "a series without a name" : original);
  help += ", a ";
  help += type;
  const std::string_view unit = unitOf(original);
  if (!unit.empty()) {
    help += " of ";
    help += unit;
  }
  return help;
}

std::string_view originalOf(const std::vector<Label>& labels) noexcept {
  const std::string_view* const metric = labelOf(labels, "metric");
  return metric != nullptr ? *metric : labelOf(labels, "state") == nullptr ? "" : "state_since_seconds";
}

std::string familyOf(std::string_view original, bool counts) {
  const std::string snake = snakeCase(original);
  std::string name = "cantal_";
  name += snake.empty() ? "unnamed" : snake;
  if (inBytes(original)) {
    name += "_bytes";
  }
  constexpr std::string_view kTotal = "_total";
  if (name.ends_with(kTotal)) {
    // Counters get this suffix when they are written, and gauges must not end with it.
    counts ? name.resize(name.size() - kTotal.size()) : void(name += "_value");
  }
  return name;
}

std::string_view LabelNames::nameOf(const std::string_view& label) {
  if (const auto known = known_.find(label); known != known_.end()) {
    return known->second;
  }
  std::string name = snakeCase(label);
  if (name.empty()) {
    name = "unnamed";
  }
  if (name == "le" || name == "quantile" || isDigit(name.front())) {
    name.insert(0, "label_"); // reserved for histograms and summaries, or not a valid name
  }
  return known_.emplace(label, std::move(name)).first->second;
}

const std::vector<Label>& LabelNames::of(const std::vector<Label>& labels) {
  named_.clear();
  numbered_.clear();
  const auto has = [this](std::string_view name) { return labelOf(named_, name) != nullptr; };
  for (const auto& [label, value] : labels) {
    if (label == "metric") {
      continue;
    }
    const std::string_view plain = nameOf(label);
    std::string_view name = plain;
    for (int number = 2; has(name); ++number) {
      name = numbered_.emplace_back(std::string(plain) + "_" + std::to_string(number));
    }
    named_.emplace_back(name, value);
  }
  std::sort(named_.begin(), named_.end(), [](const Label& a, const Label& b) { return a.first < b.first; });
  return named_;
}

} // namespace stellwerk
