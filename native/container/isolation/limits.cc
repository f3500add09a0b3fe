#include "container/isolation/limits.hpp"

#include <algorithm>
#include <fcntl.h>
#include <sys/resource.h>

namespace stellwerk {
namespace {

struct Known {
  const char* name;
  int resource;
};
constexpr Known kKnown[] = {{"as", RLIMIT_AS},
                            {"core", RLIMIT_CORE},
                            {"cpu", RLIMIT_CPU},
                            {"data", RLIMIT_DATA},
                            {"fsize", RLIMIT_FSIZE},
                            {"locks", RLIMIT_LOCKS},
                            {"memlock", RLIMIT_MEMLOCK},
                            {"msgqueue", RLIMIT_MSGQUEUE},
                            {"nice", RLIMIT_NICE},
                            {"nofile", RLIMIT_NOFILE},
                            {"nproc", RLIMIT_NPROC},
                            {"rss", RLIMIT_RSS},
                            {"rtprio", RLIMIT_RTPRIO},
                            {"rttime", RLIMIT_RTTIME},
                            {"sigpending", RLIMIT_SIGPENDING},
                            {"stack", RLIMIT_STACK}};

constexpr const char* kLimitsStep = "set resource limit";
// The default of /proc/sys/fs/nr_open.
constexpr std::uint64_t kMostOpenFiles = 1 << 20;

// The hard limit to ask for instead of one above `now`.
std::uint64_t allowedRaise(const NumberedLimit& limit, std::uint64_t now) noexcept {
  // These would let a program take the CPU from the host's own processes.
  if (limit.resource == RLIMIT_RTPRIO || limit.resource == RLIMIT_NICE) {
    return now;
  }
  return limit.resource == RLIMIT_NOFILE ? std::max(now, std::min(limit.value, kMostOpenFiles)) : limit.value;
}

} // namespace

std::optional<int> limitNumber(const std::string& name) {
  for (const Known& known : kKnown) {
    if (name == known.name) {
      return known.resource;
    }
  }
  return std::nullopt;
}

Result<std::vector<NumberedLimit>> numberLimits(const std::vector<Limit>& limits) {
  std::vector<NumberedLimit> numbered;
  for (const Limit& limit : limits) {
    const auto resource = limitNumber(limit.name);
    if (!resource) {
      return Failure::of("check spec", "rlimit", limit.name.c_str(), EINVAL);
    }
    numbered.push_back({*resource, limit.value, limit.soft, limit.name.c_str()});
  }
  return numbered;
}

Result<std::vector<Limit>> raiseLimits(pid_t child, const std::vector<NumberedLimit>& limits) {
  std::vector<Limit> lowered;
  for (const NumberedLimit& limit : limits) {
    const auto resource = static_cast<__rlimit_resource>(limit.resource);
    rlimit now;
    if (prlimit(child, resource, nullptr, &now) != 0) {
      return Failure::of(kLimitsStep, "prlimit", limit.name);
    }
    if (limit.value <= now.rlim_max) {
      continue;
    }
    const rlimit wanted = {.rlim_cur = now.rlim_cur, .rlim_max = limit.soft ? allowedRaise(limit, now.rlim_max) : limit.value};
    const bool isRaised = prlimit(child, resource, &wanted, nullptr) == 0;
    if (!isRaised && (!limit.soft || errno != EPERM)) {
      return Failure::of(kLimitsStep, "prlimit", limit.name);
    }
    if (const std::uint64_t hard = isRaised ? wanted.rlim_max : now.rlim_max; hard < limit.value) {
      lowered.push_back({.name = limit.name, .value = hard});
    }
  }
  return lowered;
}

Result<Done> adjustOomScore(pid_t child, unsigned value) {
  const std::string path = "/proc/" + std::to_string(child) + "/oom_score_adj";
  const std::string text = std::to_string(value);
  const Fd file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
  // EACCES: the child has inherited a higher value, which this process may not lower.
  if (!file || (write(file.get(), text.data(), text.size()) < 0 && errno != EACCES)) {
    return Failure::of(kLimitsStep, file ? "write" : "open", path.c_str());
  }
  return Done{};
}

Result<Done> setLimits(const std::vector<NumberedLimit>& limits) noexcept {
  for (const NumberedLimit& limit : limits) {
    const auto resource = static_cast<__rlimit_resource>(limit.resource);
    rlimit wanted = {.rlim_cur = limit.value, .rlim_max = limit.value};
    if (rlimit now; limit.soft && getrlimit(resource, &now) == 0) {
      wanted.rlim_max = std::min<rlim_t>(limit.value, now.rlim_max);
      wanted.rlim_cur = std::min<rlim_t>(*limit.soft, wanted.rlim_max);
    }
    if (setrlimit(resource, &wanted) != 0) {
      return Failure::of(kLimitsStep, "setrlimit", limit.name);
    }
  }
  return Done{};
}

} // namespace stellwerk
