// The host's sockets, for JavaScript.
#pragma once

#include <napi.h>

namespace stellwerk {

// readSockets() → promise of a buffer of SocketRecords; rejects with the call and the reason.
Napi::Value readSockets(const Napi::CallbackInfo& info);

} // namespace stellwerk
