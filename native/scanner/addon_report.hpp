// Numbers that the program around the scanner reports about itself.
#pragma once

#include "scanner/scan.hpp"

#include <napi.h>

namespace stellwerk {

// reportNumbers([{ group, name, kind, value }]), for the scans from now on.
Napi::Value reportNumbers(const Napi::CallbackInfo& info, Scan& scan);

} // namespace stellwerk
