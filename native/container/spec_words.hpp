// The text form of a container specification: words separated by NUL. A key is followed by its values; keys come in any
// order, repeated keys append, and some change the mount before them. src/native/spec-words.ts writes it. The plans of
// running containers (native/knot) and those of vagga's fast path (native/vagga) add keys of their own.
#pragma once

#include "container/spec.hpp"

#include <charconv>
#include <optional>
#include <string>
#include <string_view>

namespace stellwerk {

// Reads keys and their typed values. Only the first problem is recorded, and values read after it are meaningless.
class WordReader {
public:
  explicit WordReader(std::string_view bytes) : rest_(bytes), more_(!bytes.empty()) {}

  // Returns the next key, or std::nullopt at the end.
  std::optional<std::string_view> key();
  // The unread input.
  std::string_view rest() const noexcept { return rest_; }

  std::string_view word();
  std::string text() { return std::string(word()); }
  std::string absolute();
  bool choice(std::string_view yes, std::string_view no);
  // A mode in octal.
  unsigned mode();

  template <class Number> Number number(int base = 10) {
    const std::string_view text = word();
    Number value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
    if (error != std::errc() || end != text.data() + text.size()) {
      fail(text, "not a number in range");
    }
    return value;
  }

  // `value` may be empty: then the reason concerns the key.
  void fail(std::string_view value, std::string_view reason);
  // "KEY VALUE: reason", or empty.
  const std::string& problem() const noexcept { return problem_; }

private:
  std::optional<std::string_view> next();

  std::string_view rest_;
  bool more_;
  std::string_view key_;
  std::string problem_;
};

// Reads the values of `key` into `spec`; false: it is not a key of specifications.
bool readSpecWord(std::string_view key, WordReader& reader, Spec& spec);

} // namespace stellwerk
