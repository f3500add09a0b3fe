// What JavaScript says about a scan.
#pragma once

#include "scanner/scan_options.hpp"

#include <napi.h>
#include <string>

namespace stellwerk {

// Throws a TypeError in JavaScript; always false.
bool failScanner(Napi::Env env, const std::string& message);
// Options of createScanner(); false where one of them is wrong, which has been thrown then.
bool readScanOptions(const Napi::CallbackInfo& info, ScanOptions& options);

} // namespace stellwerk
