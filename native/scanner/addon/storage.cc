#include "scanner/addon/storage.hpp"

#include "base/failure_object.hpp"
#include "scanner/addon/options.hpp"
#include "scanner/scan_thread.hpp"

#include <optional>
#include <string>
#include <unistd.h>

namespace stellwerk {
namespace {

// Writes the history on a thread of the pool: neither the scan nor the event loop waits for it.
class SavingHistory final : public Napi::AsyncWorker {
public:
  SavingHistory(Napi::Env env, std::shared_ptr<SharedScan> shared, int file, std::size_t mostBytes)
      : Napi::AsyncWorker(env), shared_(std::move(shared)), deferred_(Napi::Promise::Deferred::New(env)), file_(file),
        mostBytes_(mostBytes) {}
  Napi::Promise promise() const { return deferred_.Promise(); }
  void Execute() override {
    shared_->scan.save([this](std::size_t offset, std::span<const std::uint8_t> piece) { write(offset, piece); });
  }
  void OnOK() override {
    auto result = Napi::Object::New(Env());
    result.Set("size", static_cast<double>(size_));
    result.Set("failure", failure_ ? failureObject(Env(), *failure_) : Env().Null());
    deferred_.Resolve(result);
  }
  void OnError(const Napi::Error& error) override { deferred_.Reject(error.Value()); }

private:
  void write(std::size_t offset, std::span<const std::uint8_t> piece) {
    size_ = std::max(size_, offset + piece.size());
    while (!piece.empty() && !failure_ && size_ <= mostBytes_) {
      const ssize_t written = pwrite(file_, piece.data(), piece.size(), static_cast<off_t>(offset));
      if (written >= 0) {
        offset += static_cast<std::size_t>(written);
        piece = piece.subspan(static_cast<std::size_t>(written));
      } else if (errno != EINTR) {
        failure_ = Failure::of("write the snapshot", "pwrite");
      }
    }
  }

  std::shared_ptr<SharedScan> shared_;
  Napi::Promise::Deferred deferred_;
  int file_; // the caller keeps it open until the promise is settled
  std::size_t mostBytes_;
  std::size_t size_ = 0;
  std::optional<Failure> failure_;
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
  if (!info[0].IsNumber() || !info[1].IsNumber()) {
    failScanner(info.Env(), "saveHistory: expected a descriptor and a size");
    return info.Env().Undefined();
  }
  const auto mostBytes = static_cast<std::size_t>(info[1].As<Napi::Number>().Int64Value());
  // Deletes itself when it is done.
  auto* saving = new SavingHistory(info.Env(), shared, info[0].As<Napi::Number>().Int32Value(), mostBytes);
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
