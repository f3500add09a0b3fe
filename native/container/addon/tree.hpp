// Functions of the addon for supervisors: sockets that outlive the process, replacing its image, orphans, syslog,
// folders.
#pragma once

#include "base/failure.hpp"

#include <napi.h>

namespace stellwerk {

Napi::Value wrapFailure(Napi::Env env, const Failure& failure);

void exportTreeCalls(Napi::Env env, Napi::Object exports);

} // namespace stellwerk
