// Passes secrets to the program through a file that only this knot reads, and wipes them from memory.
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace stellwerk::knot {

struct Secrets {
  std::vector<std::string> env;                           // NAME=VALUE
  std::vector<std::pair<std::string, std::string>> words; // an argument, and the text for which it stands
  std::vector<std::pair<std::string, std::string>> files; // the target of a Mount::Kind::secret, and its content
};

// Entries are separated by NUL: `NAME=VALUE`, or `=word`, WORD, TEXT, or `=file`, PATH, CONTENT in hexadecimal.
// src/lithos/instance/secret-entries.ts writes them.
Secrets decodeSecrets(std::string_view text);

// Reads the file, then overwrites and removes it.
Result<Secrets> takeSecrets(const std::string& path);

// Appends the variables, fills the secret files, and replaces the words among the arguments. The name of the program
// stays, because messages contain it.
void applySecrets(const Secrets& secrets, Spec& spec);

// Overwrites the secrets, and their copies in the specification to which they were applied.
void wipe(Secrets& secrets, Spec& spec) noexcept;

} // namespace stellwerk::knot
