// Passes secrets to the program's environment through a file that only this knot reads, and wipes them from memory.
#pragma once

#include "base/failure.hpp"

#include <string>
#include <vector>

namespace stellwerk::knot {

// Appends the NUL-separated assignments of the file to `env`, then overwrites and removes the file.
Result<Done> takeSecrets(const std::string& path, std::vector<std::string>& env);

// Overwrites the last `count` entries.
void wipe(std::vector<std::string>& env, std::size_t count) noexcept;

} // namespace stellwerk::knot
