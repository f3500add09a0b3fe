// Protects the file of this program from programs that it starts in a container.
#pragma once

#include "base/failure.hpp"

namespace stellwerk::knot {

// Starts this program again from a sealed copy in memory; returns only in the copy, or on failure. A program in the
// container can reach the file behind /proc/self/exe, for example as the interpreter of a script. If it could keep the
// installed file open until nobody executes it, root in a container without a user namespace could change it.
Result<Done> continueInMemory(char** words);

} // namespace stellwerk::knot
