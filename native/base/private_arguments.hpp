// Marks processes whose command lines may contain secrets: a knot sets the mark, and the scanner looks for it.
//
// The mark is a hard limit on file locks, which Linux does not enforce (getrlimit(2)). Unlike a variable or a parent, it
// reaches every descendant and every exec session, cannot be raised again, and is readable by all users.
#pragma once

#include <cstdint>

namespace stellwerk {

inline constexpr std::uint64_t kLocksOfPrivateArguments = 2'147'483'629;

} // namespace stellwerk
