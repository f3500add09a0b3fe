// Reads the entries of one user from /etc/passwd, /etc/subuid and /etc/subgid. Changes to other accounts have no
// effect.
//
// Format: passwd(5), subuid(5). src/vagga/run/id-map.ts does the same in Node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace stellwerk::vagga {

// The name of the first account with this number.
std::optional<std::string> accountName(std::string_view passwd, std::uint32_t uid);

// The ranges granted to an account, as `FIRST:COUNT` lines. Returns std::nullopt if a line is invalid; the Node program
// then reports the error.
std::optional<std::string> grantsOf(std::string_view text, std::string_view account, std::uint32_t uid);

} // namespace stellwerk::vagga
