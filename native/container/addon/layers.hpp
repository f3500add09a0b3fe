// Functions of the addon for layered root file systems; only builds use them.
#pragma once

#include <napi.h>

namespace stellwerk {

void exportLayerCalls(Napi::Env env, Napi::Object exports);

} // namespace stellwerk
