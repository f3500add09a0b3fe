// Capability sets. Kernel documentation: capabilities(7).
#pragma once

#include "base/failure.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace stellwerk {

// Returns the number of "NET_BIND_SERVICE". Also accepts the prefix CAP_ and lower case.
std::optional<unsigned> capabilityNumber(const std::string& name);

// Returns the bit mask. Fails with EINVAL and the name if a name is unknown.
Result<std::uint64_t> capabilityMask(const std::vector<std::string>& names);

// Reduces the bounding, permitted, effective, inheritable and ambient sets to `keep`. The first three also retain
// `ofRoot`, which only a program of uid 0 has after execve. Async-signal-safe.
Result<Done> dropCapabilities(std::uint64_t keep, std::uint64_t ofRoot) noexcept;

} // namespace stellwerk
