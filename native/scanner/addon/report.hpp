// Numbers that the program around the scanner reports about itself.
#pragma once

#include "scanner/scan.hpp"

#include <napi.h>

namespace stellwerk {

// reportNumbers([{ group, name, kind, value }]), for the scans from now on.
// reportNumbers(Float64Array) → whether these new values fit the metrics of the last list.
Napi::Value reportNumbers(const Napi::CallbackInfo& info, Scan& scan);

} // namespace stellwerk
