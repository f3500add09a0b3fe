// Runs a command as a job of the caller's shell: decides which process gets a signal, and which group has the terminal.
// The rules are those of src/vagga/run/job-control.ts.
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"

#include <vector>

namespace stellwerk::vagga {

struct JobEvent {
  enum class Kind { signal, terminalAccess, stopped };

  Kind kind = Kind::signal;
  int signal = 0;
};

struct JobEffect {
  enum class Kind { signalGroup, signalCommand, handOverTerminal, stopSelf };

  Kind kind = Kind::signalGroup;
  int signal = 0;

  bool operator==(const JobEffect&) const = default;
};

// `foreground`: whether the launcher's process group is the terminal's foreground group.
std::vector<JobEffect> jobStep(const JobEvent& event, bool foreground);

// Starts the program in its own process group, passes it the terminal if this process has it, and waits for it to end.
// Returns the exit code in the form that shells use. After a failure nothing has been started, and the terminal is
// unchanged.
Result<int> runAsJob(Spec& spec);

} // namespace stellwerk::vagga
