// knot --exec: runs one further program in a running container for a client behind a socket.
#pragma once

#include "base/fd.hpp"
#include "knot/entrance.hpp"
#include "knot/plan.hpp"

#include <string_view>

namespace stellwerk::knot {

// What the first message of the client asks for.
struct Request {
  std::vector<std::string> argv;
  bool terminal = false;
  unsigned short columns = 80;
  unsigned short rows = 24;
  std::string terminalType; // TERM
};

// The request, or an error message.
std::variant<Request, std::string> decodeRequest(std::string_view words);

// Ends with the program, or soon after the client has gone; the program ends then too.
//
// From the client: `s` start (words), `i` input (empty: its end), `w` size of the terminal (words), `k` signal (number),
// `a` bytes of output that were taken. To the client: `o` and `e` output, `a` bytes of input that were taken, `x` end
// ("exit N" or "signal N"), `f` why the program could not be started. Each side sends at most kWindow bytes that the other
// has not taken, so that no buffer in between grows, and signals do not wait behind input.
int runSession(const Plan& plan, const KnotIdentity& knot, Fd&& client);

inline constexpr std::size_t kWindow = 128 * 1024;

} // namespace stellwerk::knot
