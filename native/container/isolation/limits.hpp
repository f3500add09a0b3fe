// Resource limits. Kernel documentation: getrlimit(2).
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"

#include <optional>
#include <vector>

namespace stellwerk {

struct NumberedLimit {
  int resource;
  std::uint64_t value;
  std::optional<std::uint64_t> soft;
  const char* name; // points into the Spec
};

std::optional<int> limitNumber(const std::string& name);
Result<std::vector<NumberedLimit>> numberLimits(const std::vector<Limit>& limits);

// Called by the starter, because a child in a user namespace cannot raise a hard limit, whoever started it. Returns the
// limits that stay below their value.
Result<std::vector<Limit>> raiseLimits(pid_t child, const std::vector<NumberedLimit>& limits);

// Called by the starter. The kernel kills processes with a higher value first when the host has no memory left.
Result<Done> adjustOomScore(pid_t child, unsigned value);

// Called in the child just before the program starts. Async-signal-safe.
Result<Done> setLimits(const std::vector<NumberedLimit>& limits) noexcept;

} // namespace stellwerk
