#include "scanner/export/pattern.hpp"

#include <algorithm>

namespace stellwerk {
namespace {

// The operations that `programOf` in regex.ts generates.
enum Operation : std::int32_t { Match, Jump, Split, Assert, Set, NegatedSet };
enum Assertion : std::int32_t { Start, End, WordBoundary, NoWordBoundary };

std::vector<std::uint32_t> codesOf(std::string_view text) {
  std::vector<std::uint32_t> codes;
  codes.reserve(text.size());
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((byte & 0xc0u) == 0x80) {
      codes.back() = codes.back() << 6 | (byte & 0x3fu);
    } else {
      codes.push_back(byte < 0x80 ? byte : byte < 0xe0 ? byte & 0x1fu : byte < 0xf0 ? byte & 0x0fu : byte & 0x07u);
    }
  }
  return codes;
}

bool isWord(std::uint32_t code) noexcept {
  return (code >= '0' && code <= '9') || (code >= 'A' && code <= 'Z') || code == '_' || (code >= 'a' && code <= 'z');
}

} // namespace

std::optional<Pattern> Pattern::of(std::vector<std::int32_t> numbers) {
  const auto size = static_cast<std::int64_t>(numbers.size());
  const std::int64_t count = size == 0 ? 0 : numbers[0];
  const std::int64_t ranges = 1 + 3 * count;
  if (count < 1 || ranges > size) {
    return std::nullopt;
  }
  const auto leads = [count](std::int32_t to) { return to >= 0 && to < count; };
  for (std::int32_t i = 0; i < count; ++i) {
    const std::int32_t* const each = numbers.data() + 1 + std::ptrdiff_t{3} * i;
    const bool sound = each[0] == Match                         ? true
                       : each[0] == Jump                        ? leads(each[1])
                       : each[0] == Split                       ? leads(each[1]) && leads(each[2])
                       : each[0] == Assert                      ? leads(i + 1)
                       : each[0] == Set || each[0] == NegatedSet ? leads(i + 1) && each[1] >= ranges && each[2] >= 0 &&
                                                                      each[1] + std::int64_t{2} * each[2] <= size
                                                                : false;
    if (!sound) {
      return std::nullopt;
    }
  }
  Pattern pattern;
  pattern.numbers_ = std::move(numbers);
  return pattern;
}

bool Pattern::passes(std::string_view name) {
  if (numbers_.empty()) {
    return part_.empty() || name.find(part_) != std::string_view::npos;
  }
  const auto [known, fresh] = known_.try_emplace(std::string(name), false);
  if (fresh) {
    known->second = run(name);
  }
  return known->second;
}

// Thompson's algorithm, which follows all alternatives at once, like run() in regex.ts.
bool Pattern::run(std::string_view name) {
  codes_ = codesOf(name);
  reached_.assign(static_cast<std::size_t>(numbers_[0]), 0);
  current_.clear();
  next_.clear();
  for (std::uint32_t position = 0; !exhausted(); ++position) {
    if (follow(0, position, current_)) {
      return true;
    }
    if (position == codes_.size()) {
      return false;
    }
    for (const std::uint32_t index : current_) {
      if (contains(index, codes_[position]) && follow(index + 1, position + 1, next_)) {
        return true;
      }
    }
    std::swap(current_, next_);
    next_.clear();
  }
  return false;
}

// Follows all instructions that consume no character. Returns true if that reaches a match.
bool Pattern::follow(std::uint32_t from, std::uint32_t position, std::vector<std::uint32_t>& into) {
  pending_.assign(1, from);
  while (!pending_.empty()) {
    const std::uint32_t index = pending_.back();
    pending_.pop_back();
    if (reached_[index] == position + 1) {
      continue;
    }
    reached_[index] = position + 1;
    ++steps_;
    const std::int32_t* const instruction = at(index);
    switch (instruction[0]) {
    case Match:
      return true;
    case Jump:
      pending_.push_back(static_cast<std::uint32_t>(instruction[1]));
      break;
    case Split:
      pending_.push_back(static_cast<std::uint32_t>(instruction[2]));
      pending_.push_back(static_cast<std::uint32_t>(instruction[1]));
      break;
    case Assert:
      if (holds(instruction[1], position)) {
        pending_.push_back(index + 1);
      }
      break;
    default:
      into.push_back(index);
    }
  }
  return false;
}

bool Pattern::contains(std::uint32_t index, std::uint32_t code) {
  const std::int32_t* const instruction = at(index);
  const std::int32_t* range = numbers_.data() + instruction[1];
  const std::int32_t* const end = range + std::ptrdiff_t{2} * instruction[2];
  const auto wanted = static_cast<std::int32_t>(code);
  while (range != end && !(wanted >= range[0] && wanted <= range[1])) {
    range += 2;
    ++steps_;
  }
  return (range != end) != (instruction[0] == NegatedSet);
}

bool Pattern::holds(std::int32_t assertion, std::uint32_t position) const noexcept {
  const bool before = position > 0 && isWord(codes_[position - 1]);
  const bool after = position < codes_.size() && isWord(codes_[position]);
  switch (assertion) {
  case Start:
    return position == 0;
  case End:
    return position == codes_.size();
  case WordBoundary:
    return before != after;
  default:
    return before == after;
  }
}

} // namespace stellwerk
