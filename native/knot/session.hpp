// knot --exec: runs one further program in a running container for a client behind a socket.
#pragma once

#include "base/fd.hpp"
#include "knot/entrance.hpp"
#include "knot/plan.hpp"
#include "knot/secrets.hpp"

#include <string_view>

namespace stellwerk::knot {

// The client's first message.
struct Request {
  std::vector<std::string> argv;
  bool terminal = false;
  unsigned short columns = 80;
  unsigned short rows = 24;
  std::string terminalType; // TERM
};

// The request, or an error message.
std::variant<Request, std::string> decodeRequest(std::string_view words);

// Returns when the program exits, or soon after the client disconnects, which also terminates the program.
//
// From the client: `s` start (words), `i` input (empty: EOF), `w` terminal size (words), `k` signal (number), `a`
// acknowledged bytes of output.
// To the client: `o` and `e` output, `a` acknowledged bytes of input, `x` exit ("exit N" or "signal N"), `f` why the
// program could not be started.
// Each side sends at most kWindow unacknowledged bytes, so that buffers stay bounded and signals do not wait behind
// input.
int runSession(const Plan& plan, const KnotIdentity& knot, Fd&& client, const Secrets& secrets = {});

inline constexpr std::size_t kWindow = 128 * 1024;

} // namespace stellwerk::knot
