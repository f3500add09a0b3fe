// The plan that the tree writes and a knot reads: the words of container/spec_words.hpp plus knot-specific keys.
#pragma once

#include "container/spec.hpp"
#include "knot/log.hpp"
#include "knot/output.hpp"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace stellwerk::knot {

struct Plan {
  std::string name;     // SANDBOX/PROCESS.N, for messages
  std::string stateDir; // folder of the lock and the status file
  std::string logFile; // empty: standard error
  Level logLevel = Level::warn;
  OutputPlan output;        // of the program, stdout and stderr together
  bool interactive = false; // the program gets the knot's own 0, 1 and 2 instead
  bool foreground = false;  // no new session; exits with the program's exit code
  bool searchesPath = false; // argv[0] is looked up in PATH, so it need not be absolute
  std::string secretsFile;  // NAME=VALUE words, joined by NUL; removed once read
  std::uint64_t killTimeoutMs = 5000; // between the stop signal and SIGKILL
  std::vector<std::string> leaseFiles; // see lease.hpp
  std::vector<int> normalExitCodes;
  Spec spec;
};

// The plan, or an error message that names the wrong word.
std::variant<Plan, std::string> decodePlan(std::string_view bytes);

} // namespace stellwerk::knot
