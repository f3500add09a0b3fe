#include "scanner/addon/export.hpp"

#include "scanner/export/metrics.hpp"

#include <memory>
#include <variant>
#include <vector>

namespace stellwerk {
namespace {

struct ListsRequest {};
struct ProcessesRequest {
  std::string head;
};
using Request = std::variant<JsonRequest, ExpositionRequest, ListsRequest, ProcessesRequest>;

// Writes the answer to one kind of request.
struct Writer {
  Exported operator()(const JsonRequest& request) const { return exportJson(scan, request, pattern); }
  Exported operator()(const ExpositionRequest& request) const { return exportExposition(scan, request, pattern); }
  Exported operator()(const ListsRequest&) const { return exportLists(scan); }
  Exported operator()(const ProcessesRequest& request) const { return exportProcesses(scan, request.head); }

  Scan& scan;
  Pattern& pattern;
};

// Runs on a thread of the pool, because an answer with 100 000 series takes some tens of milliseconds.
class Exporting final : public Napi::AsyncWorker {
public:
  Exporting(Napi::Env env, std::shared_ptr<SharedScan> shared, Request request, Pattern pattern)
      : Napi::AsyncWorker(env), shared_(std::move(shared)), request_(std::move(request)), pattern_(std::move(pattern)),
        deferred_(Napi::Promise::Deferred::New(env)) {}
  Napi::Promise promise() const { return deferred_.Promise(); }

  void Execute() override {
    // A freed id gets another key two scans later at the earliest, so values and keys may be at most one scan apart.
    constexpr int kAttempts = 3;
    const auto scan = [this] { return shared_->scan.publication().snapshot().generation; };
    std::uint64_t before = 0;
    for (int attempt = 0; attempt == 0 || (scan() > before + 1 && attempt < kAttempts); ++attempt) {
      before = scan();
      exported_ = std::make_unique<Exported>(std::visit(Writer{shared_->scan, pattern_}, request_));
    }
  }
  void OnOK() override {
    auto object = Napi::Object::New(Env());
    object.Set("samples", static_cast<double>(exported_->samples));
    object.Set("steps", static_cast<double>(pattern_.steps()));
    object.Set("complete", !pattern_.exhausted());
    auto* const owner = exported_.release();
    object.Set("bytes", Napi::Buffer<char>::New(
                            Env(), owner->bytes.data(), owner->bytes.size(),
                            [](Napi::Env, char*, Exported* exported) { delete exported; }, owner));
    deferred_.Resolve(object);
  }
  void OnError(const Napi::Error& error) override { deferred_.Reject(error.Value()); }

private:
  std::shared_ptr<SharedScan> shared_;
  Request request_;
  Pattern pattern_;
  Napi::Promise::Deferred deferred_;
  std::unique_ptr<Exported> exported_;
};

// A plain text to search for, or the numbers of a compiled pattern.
std::optional<Pattern> patternOf(const Napi::Value& value) {
  if (value.IsString()) {
    return Pattern(value.As<Napi::String>().Utf8Value());
  }
  if (!value.IsTypedArray() || value.As<Napi::TypedArray>().TypedArrayType() != napi_int32_array) {
    return std::nullopt;
  }
  const auto numbers = value.As<Napi::Int32Array>();
  return Pattern::of({numbers.Data(), numbers.Data() + numbers.ElementLength()});
}

Request requestOf(const Napi::Object& given) {
  const std::string what = given.Get("what").ToString().Utf8Value();
  const auto head = [&given] { return given.Get("head").ToString().Utf8Value(); };
  if (what == "exposition") {
    return ExpositionRequest{given.Get("openMetrics").ToBoolean(), given.Get("processes").ToBoolean()};
  }
  if (what == "lists") {
    return ListsRequest{};
  }
  if (what == "processes") {
    return ProcessesRequest{head()};
  }
  const Napi::Value since = given.Get("since");
  return JsonRequest{head(),
                     given.Get("timestamp").ToBoolean(),
                     given.Get("states").ToBoolean(),
                     given.Get("mostSeries").ToNumber().Uint32Value(),
                     since.IsNumber() ? std::optional(since.As<Napi::Number>().DoubleValue()) : std::nullopt,
                     static_cast<std::uint64_t>(given.Get("mostSamples").ToNumber().Int64Value())};
}

} // namespace

Napi::Value exportMetrics(const Napi::CallbackInfo& info, const std::shared_ptr<SharedScan>& shared) {
  const Napi::Env env = info.Env();
  const bool isRequest = info.Length() > 0 && info[0].IsObject();
  auto pattern = isRequest ? patternOf(info[0].As<Napi::Object>().Get("pattern")) : std::nullopt;
  if (!pattern) {
    Napi::TypeError::New(env, "scanner: exportMetrics: expected a request with a pattern").ThrowAsJavaScriptException();
    return env.Undefined();
  }
  auto* const exporting = new Exporting(env, shared, requestOf(info[0].As<Napi::Object>()), std::move(*pattern));
  exporting->Queue(); // deletes itself when it is done
  return exporting->promise();
}

} // namespace stellwerk
