// Checks whether the inputs of a plan are unchanged.
#pragma once

#include "vagga/caller.hpp"
#include "vagga/plan.hpp"

#include <string>

namespace stellwerk::vagga {

// Checks each input. Returns an empty string if all are as recorded, otherwise what has changed. `account` and `uid`
// select the entries of subuid(5).
std::string whatHasChanged(const std::vector<Input>& inputs, std::string_view account = {}, std::uint32_t uid = 0);

struct Caller {
  std::string package; // package folder of this program
  std::string project;
  std::string_view command;
  const Environment& environment;
  bool hasArguments = false;
};

// Returns an empty string if the plan is valid for this caller and its inputs are unchanged, otherwise the reason.
std::string whyNot(const Plan& plan, const Caller& caller);

// Reads a file of at most `most` bytes. Returns std::nullopt if it does not exist or is larger.
std::optional<std::string> readFile(const char* path, std::size_t most);

} // namespace stellwerk::vagga
