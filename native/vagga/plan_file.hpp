// Finds and reads the stored plans of a user.
#pragma once

#include "vagga/caller.hpp"

#include <string>
#include <string_view>
#include <variant>

namespace stellwerk::vagga {

// The absolute path of the folder with one file for each project and command. It is in the user's cache and not in the
// project, because containers can write to the project and must not control what is started on the host. Returns
// std::nullopt if the user has no home.
std::optional<std::string> plansFolder(const Environment& environment);

// `DEVICE-INODE.COMMAND`, with the device and inode of the project's folder. Returns std::nullopt if the folder does
// not exist.
std::optional<std::string> planName(const std::string& project, std::string_view command);

struct Refused {
  std::string why;
};

// Reads a plan, after checking that only this user can have written it, and no container of this project.
std::variant<std::string, Refused> readPlan(const std::string& folder, const std::string& name,
                                            const std::string& project);

} // namespace stellwerk::vagga
