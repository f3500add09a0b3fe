// Raw sockets for VRRP, which Node.js cannot open.
#pragma once

#include <napi.h>

namespace stellwerk {

void exportVrrpCalls(Napi::Env env, Napi::Object exports);

} // namespace stellwerk
