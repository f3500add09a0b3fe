// The plan of a command: the container to start and all inputs that it depends on. The Node program writes it
// (src/vagga/fast-path). The decoder treats it as untrusted input.
//
// A plan is a sequence of NUL-terminated words: the format, keys and values as in container/spec_words.hpp, and `end`.
#pragma once

#include "container/spec.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace stellwerk::vagga {

// Identifies one state of a file. It changes with the file's content, mode or owner. Times are in ns since the epoch.
struct Identity {
  std::uint64_t device = 0;
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::int64_t modifiedNs = 0;
  std::int64_t changedNs = 0;
  std::uint32_t mode = 0;

  bool operator==(const Identity&) const = default;
};

// A file or account on which the plan depends.
struct Input {
  enum class Kind {
    file,   // stat(2) gives this identity
    entry,  // lstat(2) gives this identity
    folder, // lstat(2) gives this device, inode and mode; the content of the folder may differ
    absent, // stat(2) finds nothing
    exists, // stat(2) finds something
    link,   // a symbolic link with this text
    grants, // subuid(5) grants these ranges to the account
  };

  Kind kind = Kind::file;
  std::string path;
  Identity identity;
  std::string target;
};

// A variable of the caller that affected the plan; without a value if it was not set.
struct Variable {
  std::string name;
  std::optional<std::string> value;
};

// One layer of the environment (src/vagga/run/environment.ts). Later layers override earlier ones.
struct EnvironmentLayer {
  enum class Kind {
    set,       // a name and its value
    term,      // TERM of the caller, or `dumb`
    proxies,   // the caller's http_proxy and similar variables
    propagate, // the caller's variables that match a pattern, in which * stands for any characters
    prefixed,  // the caller's VAGGAENV_NAME, set as NAME
  };

  Kind kind = Kind::set;
  std::string name;
  std::string value;
};

struct Plan {
  std::string package; // package folder of the program that wrote the plan
  std::string project; // absolute
  std::string command; // name of the command
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::string account; // name of the user in /etc/passwd
  std::string uidMap; // text of /proc/self/uid_map
  std::string gidMap;
  std::vector<Variable> variables;
  bool mappers = false; // newuidmap and newgidmap were found in PATH
  std::vector<Input> inputs;
  std::vector<std::string> touched; // files whose modification time records the last use of the build
  bool acceptsArguments = false;
  std::optional<std::string> workFolder; // std::nullopt: the caller's working folder
  std::string epilog;
  std::vector<EnvironmentLayer> environment;
  Spec spec; // without env, cwd, programs, umask, terminal and the arguments of the command line
};

// Enough for a few thousand files. The Node program handles larger plans, because it reads folders in parallel.
constexpr std::size_t kMostPlanBytes = 8 << 20;

// The plan, or an error message that names the key.
std::variant<Plan, std::string> decodePlan(std::string_view bytes);

} // namespace stellwerk::vagga
