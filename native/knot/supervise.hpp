// Supervises one container: starts it, stores its output, forwards SIGTERM once, kills it after a timeout, and records
// how it ended.
#pragma once

#include "knot/plan.hpp"

namespace stellwerk::knot {

// Exit codes of the knot.
inline constexpr int kStopped = 0; // ended by SIGTERM or with a normal exit code
inline constexpr int kSetUpFailed = 1;
inline constexpr int kAbnormal = 2;
inline constexpr int kHadToBeKilled = 3;
inline constexpr int kAlreadyRunning = 75;

// With `foreground`, returns the program's exit code, 128 + N if signal N ended it, or 1 if it did not start. Adds the
// secrets to the environment and wipes them from this process once the program has them.
int supervise(Plan& plan);

} // namespace stellwerk::knot
