#include "knot/plan.hpp"

#include "container/spec_words.hpp"

#include <algorithm>

namespace stellwerk::knot {
namespace {

Plan initialPlan() {
  Plan plan;
  plan.spec.noNewPrivileges = false;
  plan.spec.init = true;
  plan.spec.dieWithStarter = true;
  return plan;
}

Level readLevel(WordReader& reader) {
  const std::string_view name = reader.word();
  constexpr std::string_view known[] = {"error", "warn", "info", "debug", "trace"};
  const auto* const found = std::find(std::begin(known), std::end(known), name);
  if (found == std::end(known)) {
    reader.fail(name, "unknown level");
    return Level::warn;
  }
  return static_cast<Level>(found - std::begin(known));
}

int readSignal(WordReader& reader) {
  const int signal = reader.number<std::uint8_t>();
  if (signal < 1 || signal >= NSIG) {
    reader.fail(std::to_string(signal), "not a signal");
  }
  return signal;
}

// Reads the keys specific to knots. Returns false for any other key.
bool readOwnWord(std::string_view key, WordReader& reader, Plan& plan) {
  if (key == "name") {
    plan.name = reader.text();
  } else if (key == "state-dir") {
    plan.stateDir = reader.absolute();
  } else if (key == "kill-timeout-ms") {
    plan.killTimeoutMs = reader.number<std::uint32_t>();
  } else if (key == "stop-signal") {
    plan.spec.stopSignal = readSignal(reader);
  } else if (key == "normal-exit-code") {
    plan.normalExitCodes.push_back(reader.number<std::uint8_t>());
  } else if (key == "log-file") {
    plan.logFile = reader.absolute();
  } else if (key == "log-level") {
    plan.logLevel = readLevel(reader);
  } else if (key == "output-file") {
    plan.output.file = reader.absolute();
  } else if (key == "output-inside") {
    plan.output.insideFile = reader.absolute();
  } else if (key == "output-most-bytes") {
    plan.output.mostBytes = reader.number<std::uint64_t>();
  } else if (key == "output-files") {
    plan.output.files = reader.number<unsigned>();
  } else if (key == "instance-log") {
    plan.output.instanceLog = reader.absolute();
  } else if (key == "output-copy") {
    plan.output.copyToOwn = true;
  } else if (key == "interactive") {
    plan.interactive = true;
  } else if (key == "search-path") {
    plan.searchesPath = true;
  } else if (key == "foreground") {
    plan.foreground = true;
  } else if (key == "lease-file") {
    plan.leaseFiles.push_back(reader.absolute());
  } else if (key == "secrets-file") {
    plan.secretsFile = reader.absolute();
  } else {
    return false;
  }
  return true;
}

// Describes a missing required part of the plan. Empty if the plan is complete.
const char* missing(const Plan& plan) {
  const Spec& spec = plan.spec;
  if (plan.stateDir.empty()) {
    return "state-dir is missing";
  }
  const bool hasProgram = !spec.argv.empty() && (plan.searchesPath || spec.argv[0].starts_with('/'));
  return hasProgram ? "" : "argv is missing or not an absolute path";
}

} // namespace

std::variant<Plan, std::string> decodePlan(std::string_view bytes) {
  Plan plan = initialPlan();
  WordReader reader(bytes);
  while (const auto key = reader.key()) {
    // An empty key is the separator at the very end.
    if (!key->empty() && !readOwnWord(*key, reader, plan) && !readSpecWord(*key, reader, plan.spec)) {
      return "plan: unknown word " + std::string(*key);
    }
    if (!reader.problem().empty()) {
      return "plan: " + reader.problem();
    }
  }
  if (const std::string problem = missing(plan); !problem.empty()) {
    return "plan: " + problem;
  }
  return plan;
}

} // namespace stellwerk::knot
