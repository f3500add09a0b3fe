#include "scanner/addon/scanner.hpp"

#include "scanner/addon/export.hpp"
#include "scanner/addon/lists.hpp"
#include "scanner/addon/objects.hpp"
#include "scanner/addon/options.hpp"
#include "scanner/addon/report.hpp"
#include "scanner/addon/storage.hpp"

#include <limits>
#include <mutex>
#include <string>
#include <vector>

namespace stellwerk {

Napi::Function ScannerObject::define(Napi::Env env) {
  using Self = ScannerObject;
  return DefineClass(env, "Scanner",
                     {InstanceMethod<&Self::start>("start"), InstanceMethod<&Self::stop>("stop"),
                      InstanceMethod<&Self::scanOnce>("scanOnce"), InstanceMethod<&Self::snapshot>("snapshot"),
                      InstanceMethod<&Self::key>("key"),
                      InstanceMethod<&Self::keyVersions>("keyVersions"),
                      InstanceMethod<&Self::keysSince>("keysSince"),
                      InstanceMethod<&Self::keyGeneration>("keyGeneration"),
                      InstanceMethod<&Self::history>("history"), InstanceMethod<&Self::floats>("floats"),
                      InstanceMethod<&Self::processes>("processes"),
                      InstanceMethod<&Self::states>("states"), InstanceMethod<&Self::anomalies>("anomalies"),
                      InstanceMethod<&Self::health>("health"), InstanceMethod<&Self::messages>("messages"),
                      InstanceMethod<&Self::report>("reportNumbers"),
                      InstanceMethod<&Self::save>("saveHistory"),
                      InstanceMethod<&Self::restore>("restoreHistory"),
                      InstanceMethod<&Self::share>("share"),
                      InstanceMethod<&Self::exportAll>("exportMetrics"),
                      InstanceMethod<&Self::journal>("takeJournal"),
                      InstanceMethod<&Self::restoreFromJournal>("restoreJournal"),
                      InstanceMethod<&Self::scanAgeMs>("scanAgeMs"),
                      InstanceMethod<&Self::scanTimes>("scanTimes")});
}

ScannerObject::ScannerObject(const Napi::CallbackInfo& info) : Napi::ObjectWrap<ScannerObject>(info) {
  ScanOptions options{};
  if (info.Length() > 0 && info[0].IsNumber()) {
    reads_ = true;
    shared_ = sharedScan(static_cast<std::uint64_t>(info[0].As<Napi::Number>().Int64Value()));
    if (!shared_) {
      failScanner(info.Env(), "the one to read is gone");
    }
  } else if (readScanOptions(info, options)) {
    shared_ = std::make_shared<SharedScan>(std::move(options));
  }
  scan_ = shared_ ? &shared_->scan : nullptr;
}

Napi::Value ScannerObject::start(const Napi::CallbackInfo& info) {
  if (info.Length() < 1 || !info[0].IsFunction()) {
    failScanner(info.Env(), "start: expected a function");
    return info.Env().Undefined();
  }
  if (listening_) {
    failScanner(info.Env(), "start: it runs already");
    return info.Env().Undefined();
  }
  // A call may be under way when the thread has stopped: this lives until the function is gone.
  Ref();
  callback_ = Function::New(info.Env(), info[0].As<Napi::Function>(), "stellwerk:scan", 0, 1, this,
                            [](Napi::Env, void*, ScannerObject* self) { self->Unref(); }, static_cast<void*>(nullptr));
  // After the function's own hook, that is before it at teardown: the thread must not call what is gone.
  hook_ = info.Env().AddCleanupHook(onTeardown, this);
  hooked_ = true;
  listening_ = shared_->listen([this] {
    // One call under way is enough: it tells of the newest scan.
    if (!told_.exchange(true)) {
      callback_.NonBlockingCall();
    }
  });
  if (!reads_) {
    thread_ = std::make_unique<ScanThread>(*scan_, [this] { shared_->tell(); });
  }
  return info.Env().Undefined();
}

void ScannerObject::told(Napi::Env env, Napi::Function callback, ScannerObject* self, void*) {
  if (env == nullptr || callback.IsEmpty()) {
    return; // the environment is going down
  }
  self->told_ = false;
  if (!self->listening_) {
    return; // stopped meanwhile
  }
  callback.Call({Napi::Number::New(env, static_cast<double>(self->scan_->publication().snapshot().generation))});
}

Napi::Value ScannerObject::stop(const Napi::CallbackInfo& info) {
  halt();
  return info.Env().Undefined();
}

void ScannerObject::halt() {
  if (!listening_) {
    return;
  }
  thread_.reset();
  listening_.reset();
  callback_.Release();
  if (hooked_) {
    hook_.Remove(Env());
    hooked_ = false;
  }
}

void ScannerObject::onTeardown(ScannerObject* self) {
  self->hooked_ = false;
  self->halt();
}

Napi::Value ScannerObject::scanOnce(const Napi::CallbackInfo& info) {
  if (thread_ || reads_) {
    failScanner(info.Env(), "scanOnce: another thread is scanning");
    return info.Env().Undefined();
  }
  const Clocks now = readClocks();
  return Napi::Number::New(info.Env(), scan_->scan(now.wallMs, now.bootMs));
}

Napi::Value ScannerObject::keyGeneration(const Napi::CallbackInfo& info) {
  std::lock_guard lock(scan_->series().keysMutex());
  return Napi::Number::New(info.Env(), scan_->series().keyGeneration());
}

Napi::Value ScannerObject::messages(const Napi::CallbackInfo& info) {
  const auto messages = reads_ ? std::vector<std::string>() : scan_->notes().take(); // said once, by whoever scans
  auto all = Napi::Array::New(info.Env(), messages.size());
  for (std::uint32_t i = 0; i < messages.size(); ++i) {
    all.Set(i, messages[i]);
  }
  return all;
}

Napi::Value ScannerObject::scanAgeMs(const Napi::CallbackInfo& info) {
  const auto age = scan_->age();
  return Napi::Number::New(info.Env(), age ? age->count() : std::numeric_limits<double>::infinity());
}

Napi::Value ScannerObject::snapshot(const Napi::CallbackInfo& info) { return snapshots_.newest(info.Env(), *scan_); }
Napi::Value ScannerObject::key(const Napi::CallbackInfo& info) { return readKey(info, *scan_); }
Napi::Value ScannerObject::keyVersions(const Napi::CallbackInfo& info) { return listKeyVersions(info.Env(), *scan_); }
Napi::Value ScannerObject::keysSince(const Napi::CallbackInfo& info) { return listKeys(info, *scan_); }
Napi::Value ScannerObject::history(const Napi::CallbackInfo& info) { return reader_.samples(info, *scan_); }
Napi::Value ScannerObject::floats(const Napi::CallbackInfo& info) { return readFloatsInto(info, *scan_); }
Napi::Value ScannerObject::scanTimes(const Napi::CallbackInfo& info) { return reader_.scanTimes(info, *scan_); }
Napi::Value ScannerObject::processes(const Napi::CallbackInfo& info) { return listProcesses(info.Env(), *scan_); }
Napi::Value ScannerObject::states(const Napi::CallbackInfo& info) { return listStates(info.Env(), *scan_); }
Napi::Value ScannerObject::anomalies(const Napi::CallbackInfo& info) { return listAnomalies(info.Env(), *scan_); }
Napi::Value ScannerObject::health(const Napi::CallbackInfo& info) { return healthObject(info.Env(), *scan_); }
Napi::Value ScannerObject::report(const Napi::CallbackInfo& info) { return reportNumbers(info, *scan_); }
Napi::Value ScannerObject::save(const Napi::CallbackInfo& info) { return saveHistory(info, shared_); }
Napi::Value ScannerObject::journal(const Napi::CallbackInfo& info) { return takeJournal(info, *scan_); }
Napi::Value ScannerObject::exportAll(const Napi::CallbackInfo& info) { return exportMetrics(info, shared_); }

Napi::Value ScannerObject::restore(const Napi::CallbackInfo& info) {
  return restoreHistory(info, *scan_, !thread_ && !reads_);
}

Napi::Value ScannerObject::restoreFromJournal(const Napi::CallbackInfo& info) {
  return restoreJournal(info, *scan_, !thread_ && !reads_);
}

Napi::Value ScannerObject::share(const Napi::CallbackInfo& info) {
  return Napi::Number::New(info.Env(), static_cast<double>(shareScan(shared_)));
}

} // namespace stellwerk
