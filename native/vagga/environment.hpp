// Builds the environment of a command by the rules of commandEnvironment in src/vagga/run/environment.ts.
#pragma once

#include "vagga/caller.hpp"
#include "vagga/plan.hpp"

namespace stellwerk::vagga {

// Returns NAME=VALUE entries, in the order in which the names first appeared.
std::vector<std::string> commandEnvironment(const std::vector<EnvironmentLayer>& layers, const Environment& caller,
                                            const CommandLine& line);

// The paths at which a program may be found, by the PATH of this environment.
std::vector<std::string> programCandidates(const std::string& name, const std::vector<std::string>& environment);

} // namespace stellwerk::vagga
