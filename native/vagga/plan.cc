#include "vagga/plan.hpp"

#include "container/spec_words.hpp"

#include <algorithm>

namespace stellwerk::vagga {
namespace {

constexpr std::string_view kFormat = "stellwerk vagga plan 2";

// The values common to all commands (plainSpec and runAtTerminal in src/vagga/run/process.ts).
Plan initialPlan() {
  Plan plan;
  plan.spec.noNewPrivileges = false;
  plan.spec.seccomp = false;
  plan.spec.stdio = {0, 1, 2};
  plan.spec.init = true;
  plan.spec.dieWithStarter = true;
  plan.spec.ownGroup = true;
  return plan;
}

Identity readIdentity(WordReader& reader) {
  return {.device = reader.number<std::uint64_t>(),
          .inode = reader.number<std::uint64_t>(),
          .size = reader.number<std::uint64_t>(),
          .modifiedNs = reader.number<std::int64_t>(),
          .changedNs = reader.number<std::int64_t>(),
          .mode = reader.number<std::uint32_t>()};
}

std::string readName(WordReader& reader) {
  const std::string_view name = reader.word();
  if (name.empty() || name.find('=') != std::string_view::npos) {
    reader.fail("", "not the name of a variable");
  }
  return std::string(name);
}

bool readInput(std::string_view key, WordReader& reader, std::vector<Input>& inputs) {
  using Kind = Input::Kind;
  const struct {
    std::string_view key;
    Kind kind;
  } table[] = {{"file", Kind::file},     {"entry", Kind::entry}, {"folder", Kind::folder}, {"absent", Kind::absent},
               {"exists", Kind::exists}, {"link", Kind::link},   {"grants", Kind::grants}};
  const auto* const row = std::find_if(std::begin(table), std::end(table), [&](const auto& each) { return each.key == key; });
  if (row == std::end(table)) {
    return false;
  }
  Input input{.kind = row->kind, .path = reader.absolute(), .identity = {}, .target = {}};
  if (input.kind == Kind::file || input.kind == Kind::entry || input.kind == Kind::folder) {
    input.identity = readIdentity(reader);
  } else if (input.kind == Kind::link || input.kind == Kind::grants) {
    input.target = reader.text();
  }
  inputs.push_back(std::move(input));
  return true;
}

bool readEnvironment(std::string_view key, WordReader& reader, std::vector<EnvironmentLayer>& layers) {
  EnvironmentLayer layer;
  if (key == "set") {
    layer.name = readName(reader);
    layer.value = reader.text();
  } else if (key == "term") {
    layer.kind = EnvironmentLayer::Kind::term;
  } else if (key == "proxies") {
    layer.kind = EnvironmentLayer::Kind::proxies;
  } else if (key == "propagate") {
    layer.kind = EnvironmentLayer::Kind::propagate;
    layer.name = readName(reader);
  } else if (key == "prefixed") {
    layer.kind = EnvironmentLayer::Kind::prefixed;
  } else {
    return false;
  }
  layers.push_back(std::move(layer));
  return true;
}

// Reads a key specific to vagga's plans. Returns false for any other key.
bool readOwnWord(std::string_view key, WordReader& reader, Plan& plan) {
  if (key == "package") {
    plan.package = reader.absolute();
  } else if (key == "project") {
    plan.project = reader.absolute();
  } else if (key == "command") {
    plan.command = reader.text();
  } else if (key == "caller") {
    plan.uid = reader.number<std::uint32_t>();
    plan.gid = reader.number<std::uint32_t>();
    plan.account = reader.text();
    plan.uidMap = reader.text();
    plan.gidMap = reader.text();
  } else if (key == "variable") {
    std::string name = readName(reader);
    plan.variables.push_back({std::move(name), reader.text()});
  } else if (key == "no-variable") {
    plan.variables.push_back({readName(reader), std::nullopt});
  } else if (key == "mappers") {
    plan.mappers = true;
  } else if (key == "touch") {
    plan.touched.push_back(reader.absolute());
  } else if (key == "accepts-arguments") {
    plan.acceptsArguments = true;
  } else if (key == "work-folder") {
    plan.workFolder = reader.absolute();
  } else if (key == "epilog") {
    plan.epilog = reader.text();
  } else {
    return readInput(key, reader, plan.inputs) || readEnvironment(key, reader, plan.environment);
  }
  return true;
}

// Names a required part that the decoded plan lacks; empty if the plan is complete.
const char* missing(const Plan& plan) {
  const Spec& spec = plan.spec;
  if (plan.package.empty() || plan.project.empty() || plan.command.empty() || plan.uidMap.empty() || plan.gidMap.empty()) {
    return "it does not name its project, command and caller";
  }
  if (spec.argv.empty() || spec.argv[0].empty() || spec.root.empty() || spec.uidMap.empty() || spec.gidMap.empty() ||
      spec.mounts.empty() || !spec.namespaces.user || !spec.namespaces.mount) {
    return "its container is incomplete";
  }
  return plan.inputs.empty() ? "it depends on no file" : "";
}

} // namespace

std::variant<Plan, std::string> decodePlan(std::string_view bytes) {
  if (bytes.size() > kMostPlanBytes) {
    return "too large";
  }
  WordReader reader(bytes);
  if (reader.key() != kFormat) {
    return "another format";
  }
  Plan plan = initialPlan();
  for (auto key = reader.key(); key != "end"; key = reader.key()) {
    if (!key) {
      return "cut short";
    }
    if (!readOwnWord(*key, reader, plan) && !readSpecWord(*key, reader, plan.spec)) {
      return std::string(*key) + ": unknown key";
    }
    if (!reader.problem().empty()) {
      return reader.problem();
    }
  }
  // The last word is complete only with its separator.
  if (!bytes.ends_with('\0') || !reader.rest().empty()) {
    return "cut short, or followed by more";
  }
  if (const std::string problem = missing(plan); !problem.empty()) {
    return problem;
  }
  return plan;
}

} // namespace stellwerk::vagga
