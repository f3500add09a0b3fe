// The caller: its working folder, environment and arguments.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace stellwerk::vagga {

// The caller's environment in its original order.
using Environment = std::vector<std::pair<std::string_view, std::string_view>>;

// Returns std::nullopt if a variable needs special treatment that only the Node program has: an empty, repeated or
// numeric name, or a value that is not UTF-8.
std::optional<Environment> readEnvironment(char** environment);

std::optional<std::string_view> valueOf(const Environment& environment, std::string_view name);

bool isUtf8(std::string_view text) noexcept;

// `vagga [-e NAME] [-E NAME=VALUE] [-E NAME] COMMAND [ARGUMENT …]`
struct CommandLine {
  std::vector<std::string_view> use; // -e
  std::vector<std::pair<std::string_view, std::optional<std::string_view>>> set; // -E; no value: removes the variable
  std::string_view command;
  std::span<char* const> arguments;
};

// Returns std::nullopt if the arguments are invalid or only the Node program understands them.
std::optional<CommandLine> readCommandLine(std::span<char* const> words);

// Finds the project of a folder by the rules of src/vagga/config/find-project.ts. Returns std::nullopt if there is none, or if
// the Node program has an error to report.
std::optional<std::string> findProject(std::string folder);

} // namespace stellwerk::vagga
