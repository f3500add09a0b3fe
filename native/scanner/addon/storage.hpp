// What survives the process: the history and its journal, for JavaScript.
#pragma once

#include "scanner/export/shared.hpp"

#include <memory>
#include <napi.h>

namespace stellwerk {

// saveHistory(descriptor, mostBytes) returns a promise of { size, failure }.
Napi::Value saveHistory(const Napi::CallbackInfo& info, const std::shared_ptr<SharedScan>& shared);
// takeJournal(): { bytes, stretchAt }.
Napi::Value takeJournal(const Napi::CallbackInfo& info, Scan& scan);
// Both take bytes and the time by the clock, and throw unless `allowed` and before the first scan.
Napi::Value restoreHistory(const Napi::CallbackInfo& info, Scan& scan, bool allowed);
Napi::Value restoreJournal(const Napi::CallbackInfo& info, Scan& scan, bool allowed);

} // namespace stellwerk
