// Rotates log files to limit their size.
#pragma once

#include <string>

namespace stellwerk::knot {

// Renames `file` to `file.1`, `file.1` to `file.2` and so on up to `file.COUNT`, whose old content is lost. With a count
// of 0, removes `file`. Nothing else may rename these files meanwhile.
void moveAside(const std::string& file, unsigned count) noexcept;

// Whether the path leads to another file than the descriptor, or to none.
bool wasReplaced(int fd, const std::string& path) noexcept;

} // namespace stellwerk::knot
