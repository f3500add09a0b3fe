// Restricts a knot after its container has started. Kernel documentation: landlock(7), capabilities(7).
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <string>
#include <vector>

namespace stellwerk::knot {

struct Confinement {
  std::vector<std::string> writable; // folders in which files can be created, written and renamed
  std::vector<std::string> readable; // folders
  Fd writableFolder;                 // a writable folder as a descriptor (in the container's file tree); may be invalid
  bool changesIds = false;           // opens files with the program's ids
};

// Landlock: the process can open only the files below these folders, cannot execute programs, and cannot bind or
// connect TCP ports. Capabilities: keeps only those for signals and, with changesIds, for fsuid. Returns false if the
// kernel has no Landlock; the capabilities are dropped in that case too.
Result<bool> confine(const Confinement& confinement) noexcept;

} // namespace stellwerk::knot
