// Answers with all series, for JavaScript.
#pragma once

#include "scanner/export/shared.hpp"

#include <napi.h>

namespace stellwerk {

// exportMetrics(request) returns a promise of { bytes, samples }. src/native/export.ts documents the interface.
Napi::Value exportMetrics(const Napi::CallbackInfo& info, const std::shared_ptr<SharedScan>& shared);

} // namespace stellwerk
