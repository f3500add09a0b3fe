// Lists of what the scans found, for JavaScript.
#pragma once

#include "scanner/scan.hpp"

#include <napi.h>

namespace stellwerk {

// key(id): { id, kind, labels }, or null.
Napi::Value readKey(const Napi::CallbackInfo& info, Scan& scan);
Napi::Value listKeyVersions(Napi::Env env, Scan& scan);
// keysSince(id): { id, kind, labels } of each series from this id on.
Napi::Value listKeys(const Napi::CallbackInfo& info, Scan& scan);
Napi::Value listProcesses(Napi::Env env, Scan& scan);
Napi::Value listStates(Napi::Env env, Scan& scan);
Napi::Value listAnomalies(Napi::Env env, Scan& scan);

} // namespace stellwerk
