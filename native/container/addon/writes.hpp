// Descriptors that report writes. The watchers of Node.js cannot cover a file system, and wake for every event.
#pragma once

#include <napi.h>

namespace stellwerk {

void exportWriteCalls(Napi::Env env, Napi::Object exports);

} // namespace stellwerk
