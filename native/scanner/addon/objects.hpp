// Converts data of the scanner to JavaScript objects.
#pragma once

#include "scanner/scan.hpp"

#include <napi.h>

namespace stellwerk {

Napi::Object processObject(Napi::Env env, const ProcessRow& row, double pageSize);
Napi::Object healthObject(Napi::Env env, Scan& scan);
// pss(procRoot, pid) returns a promise of an object. It rejects with the system call and the reason.
Napi::Value readPss(const Napi::CallbackInfo& info);

} // namespace stellwerk
