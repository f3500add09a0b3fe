// The channel between the starter and the child: a pair of unix sockets of type SOCK_SEQPACKET. The program's execve
// closes the child's end.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"

#include <sys/types.h>

namespace stellwerk {

struct Channel {
  Fd starter;
  Fd child;
};

Result<Channel> openChannel() noexcept;

// Called in the child: waits until the starter has written the id maps and cgroups. Returns false if the starter has
// ended. Async-signal-safe.
bool awaitGo(int child) noexcept;
bool starterLives(int child) noexcept;
// The kernel adds the sender's pid in the receiver's namespace (unix(7), SCM_CREDENTIALS).
void sendHello(int child) noexcept;
void sendFailure(int child, const Failure& failure) noexcept;

bool sendGo(int starter) noexcept;

// Receives the message of a restarted program in the same container: its pid, a failure, or EAGAIN if there is no
// message.
Result<pid_t> takeHello(int starter) noexcept;

// Reads until execve closes the channel. Returns the program's pid, or the failure that the child sent. If the child
// died without a message, returns a failure that says so.
Result<pid_t> awaitProgram(int starter) noexcept;

} // namespace stellwerk
