// Matches names against a pattern. src/cantal/query/regex.ts compiles the pattern; this code runs the same program with
// the same results.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace stellwerk {

class Pattern {
public:
  // Matches names that contain `part`; an empty part matches all names.
  explicit Pattern(std::string part = {}) : part_(std::move(part)) {}
  // Returns std::nullopt if the numbers are not a valid program: the instruction count, three numbers per instruction,
  // then the ranges of character sets.
  static std::optional<Pattern> of(std::vector<std::int32_t> numbers);

  bool passesAll() const noexcept { return numbers_.empty() && part_.empty(); }
  // `name` must be valid UTF-8. Also returns false once the step limit is exceeded, see exhausted().
  bool passes(std::string_view name);
  bool exhausted() const noexcept { return steps_ > kMostSteps; }
  std::uint64_t steps() const noexcept { return steps_; }

private:
  // Takes about half a second on a thread of the pool.
  static constexpr std::uint64_t kMostSteps = 200'000'000;

  bool run(std::string_view name);
  bool follow(std::uint32_t from, std::uint32_t position, std::vector<std::uint32_t>& into);
  bool contains(std::uint32_t instruction, std::uint32_t code);
  bool holds(std::int32_t assertion, std::uint32_t position) const noexcept;
  const std::int32_t* at(std::uint32_t instruction) const noexcept { return numbers_.data() + 1 + std::size_t{3} * instruction; }

  std::string part_;
  std::vector<std::int32_t> numbers_;
  std::uint64_t steps_ = 0;
  // Caches results, because many processes have the same metric names.
  std::unordered_map<std::string, bool> known_;
  // The code points of the current name.
  std::vector<std::uint32_t> codes_;
  std::vector<std::uint32_t> reached_; // position + 1 at which an instruction was last reached
  std::vector<std::uint32_t> pending_;
  std::vector<std::uint32_t> current_;
  std::vector<std::uint32_t> next_;
};

} // namespace stellwerk
