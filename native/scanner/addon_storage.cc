#include "scanner/addon_storage.hpp"

#include "scanner/addon_options.hpp"
#include "scanner/scan_thread.hpp"

#include <string>
#include <vector>

namespace stellwerk {
namespace {

// Copies the history on a thread of the pool: neither the scan nor the event loop waits for it.
class SavingHistory final : public Napi::AsyncWorker {
public:
  SavingHistory(Napi::Env env, std::shared_ptr<SharedScan> shared)
      : Napi::AsyncWorker(env), shared_(std::move(shared)), deferred_(Napi::Promise::Deferred::New(env)) {}
  Napi::Promise promise() const { return deferred_.Promise(); }
  void Execute() override {
    bytes_ = std::make_unique<std::vector<std::uint8_t>>(shared_->scan.save());
  }
  void OnOK() override {
    auto* bytes = bytes_.release();
    deferred_.Resolve(Napi::Buffer<std::uint8_t>::New(
        Env(), bytes->data(), bytes->size(),
        [](Napi::Env, std::uint8_t*, std::vector<std::uint8_t>* owner) { delete owner; }, bytes));
  }
  void OnError(const Napi::Error& error) override { deferred_.Reject(error.Value()); }

private:
  std::shared_ptr<SharedScan> shared_;
  Napi::Promise::Deferred deferred_;
  std::unique_ptr<std::vector<std::uint8_t>> bytes_;
};

bool mayRestore(const Napi::CallbackInfo& info, const char* name, Scan& scan, bool allowed) {
  if (info.Length() < 2 || !info[0].IsBuffer() || !info[1].IsNumber()) {
    return failScanner(info.Env(), std::string(name) + ": expected a buffer and a time");
  }
  if (!allowed || scan.publication().snapshot().generation != 0) {
    return failScanner(info.Env(), std::string(name) + ": there were scans already");
  }
  return true;
}

} // namespace

Napi::Value saveHistory(const Napi::CallbackInfo& info, const std::shared_ptr<SharedScan>& shared) {
  auto* saving = new SavingHistory(info.Env(), shared); // deletes itself when it is done
  saving->Queue();
  return saving->promise();
}

Napi::Value takeJournal(const Napi::CallbackInfo& info, Scan& scan) {
  const Napi::Env env = info.Env();
  const JournalWriter::Taken taken = scan.takeJournal();
  auto object = Napi::Object::New(env);
  object.Set("bytes", Napi::Buffer<std::uint8_t>::Copy(env, taken.bytes.data(), taken.bytes.size()));
  object.Set("stretchAt", taken.stretchAt == JournalWriter::Taken::kNone
                              ? env.Null()
                              : Napi::Number::New(env, static_cast<double>(taken.stretchAt)).As<Napi::Value>());
  return object;
}

Napi::Value restoreHistory(const Napi::CallbackInfo& info, Scan& scan, bool allowed) {
  const Napi::Env env = info.Env();
  if (!mayRestore(info, "restoreHistory", scan, allowed)) {
    return env.Undefined();
  }
  const auto bytes = info[0].As<Napi::Buffer<std::uint8_t>>();
  const Scan::Restored restored =
      scan.restore({bytes.Data(), bytes.Length()}, info[1].As<Napi::Number>().Int64Value(), bootMs());
  auto object = Napi::Object::New(env);
  object.Set("problem",
             restored.problem == nullptr ? env.Null() : Napi::String::New(env, restored.problem).As<Napi::Value>());
  object.Set("series", restored.series);
  object.Set("samples", static_cast<double>(restored.samples));
  object.Set("movedMs", static_cast<double>(restored.movedMs));
  return object;
}

Napi::Value restoreJournal(const Napi::CallbackInfo& info, Scan& scan, bool allowed) {
  const Napi::Env env = info.Env();
  if (!mayRestore(info, "restoreJournal", scan, allowed)) {
    return env.Undefined();
  }
  const auto bytes = info[0].As<Napi::Buffer<std::uint8_t>>();
  const Scan::RestoredJournal restored =
      scan.restoreJournal({bytes.Data(), bytes.Length()}, info[1].As<Napi::Number>().Int64Value(), bootMs());
  auto object = Napi::Object::New(env);
  object.Set("bytes", static_cast<double>(restored.bytes));
  object.Set("scans", restored.scans);
  object.Set("samples", static_cast<double>(restored.samples));
  return object;
}

} // namespace stellwerk
