// Functions of the addon for test networks: the bridge, the nodes and their packet filters.
#pragma once

#include <napi.h>

namespace stellwerk {

void exportNetworkCalls(Napi::Env env, Napi::Object exports);

} // namespace stellwerk
