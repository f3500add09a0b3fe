// Listening sockets that the service manager keeps open when this process ends, and the connections accepted from them.
#pragma once

#include "base/failure.hpp"

#include <napi.h>

namespace stellwerk {

Napi::Value wrapFailure(Napi::Env env, const Failure& failure);

void exportDescriptorCalls(Napi::Env env, Napi::Object exports);

} // namespace stellwerk
