// The scanner object of JavaScript. src/native/scanner.ts documents its methods.
#pragma once

#include "scanner/addon/history.hpp"
#include "scanner/addon/snapshot.hpp"
#include "scanner/export/shared.hpp"
#include "scanner/scan_thread.hpp"

#include <atomic>
#include <memory>
#include <napi.h>

namespace stellwerk {

class ScannerObject final : public Napi::ObjectWrap<ScannerObject> {
public:
  static Napi::Function define(Napi::Env env);
  // Of options, or of the number of a scan that another thread runs.
  explicit ScannerObject(const Napi::CallbackInfo& info);
  ~ScannerObject() override { halt(); }

  // On the event loop, for one or several scans.
  static void told(Napi::Env env, Napi::Function callback, ScannerObject* self, void*);

private:
  using Function = Napi::TypedThreadSafeFunction<ScannerObject, void, &ScannerObject::told>;

  Napi::Value start(const Napi::CallbackInfo& info);
  Napi::Value stop(const Napi::CallbackInfo& info);
  void halt();
  static void onTeardown(ScannerObject* self);
  Napi::Value scanOnce(const Napi::CallbackInfo& info);
  Napi::Value keyGeneration(const Napi::CallbackInfo& info);
  Napi::Value messages(const Napi::CallbackInfo& info);
  Napi::Value scanAgeMs(const Napi::CallbackInfo& info);

  // Calls of other files.
  Napi::Value snapshot(const Napi::CallbackInfo& info);
  Napi::Value key(const Napi::CallbackInfo& info);
  Napi::Value keyVersions(const Napi::CallbackInfo& info);
  Napi::Value keysSince(const Napi::CallbackInfo& info);
  Napi::Value history(const Napi::CallbackInfo& info);
  Napi::Value floats(const Napi::CallbackInfo& info);
  Napi::Value scanTimes(const Napi::CallbackInfo& info);
  Napi::Value processes(const Napi::CallbackInfo& info);
  Napi::Value states(const Napi::CallbackInfo& info);
  Napi::Value anomalies(const Napi::CallbackInfo& info);
  Napi::Value health(const Napi::CallbackInfo& info);
  Napi::Value report(const Napi::CallbackInfo& info);
  Napi::Value save(const Napi::CallbackInfo& info);
  Napi::Value restore(const Napi::CallbackInfo& info);
  Napi::Value journal(const Napi::CallbackInfo& info);
  Napi::Value restoreFromJournal(const Napi::CallbackInfo& info);
  Napi::Value share(const Napi::CallbackInfo& info);
  Napi::Value exportAll(const Napi::CallbackInfo& info);

  std::shared_ptr<SharedScan> shared_;
  Scan* scan_ = nullptr; // of shared_
  bool reads_ = false;   // another thread's
  Function callback_;
  std::atomic<bool> told_ = false;
  Napi::Env::CleanupHook<void (*)(ScannerObject*), ScannerObject> hook_;
  bool hooked_ = false;
  SnapshotObjects snapshots_;
  HistoryReader reader_;
  std::unique_ptr<SharedScan::Listening> listening_;
  std::unique_ptr<ScanThread> thread_; // last: it uses all of the above
};

} // namespace stellwerk
