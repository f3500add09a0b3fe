#include "scanner/addon/exchanges.hpp"

#include "scanner/network/tcp_exchanges.hpp"

#include <memory>

namespace stellwerk {
namespace {

struct SharedExchanges {
  TcpExchanges exchanges;
  bool running = false; // only the thread of JavaScript uses this
};

// Waits on a thread of the pool.
class RunningExchanges final : public Napi::AsyncWorker {
public:
  RunningExchanges(Napi::Env env, std::shared_ptr<SharedExchanges> shared, std::chrono::milliseconds longest)
      : Napi::AsyncWorker(env), deferred_(Napi::Promise::Deferred::New(env)), shared_(std::move(shared)), longest_(longest) {}
  Napi::Promise promise() const { return deferred_.Promise(); }
  void Execute() override { results_ = shared_->exchanges.run(longest_); }
  void OnOK() override {
    const Napi::Env env = Env();
    shared_->running = false;
    // One flat list, because an object for each result would cost as much as its connection.
    Napi::Array values = Napi::Array::New(env);
    std::uint32_t at = 0;
    for (const ExchangeResult& result : results_) {
      napi_value head = nullptr;
      napi_create_string_latin1(env, result.head.data(), result.head.size(), &head);
      values.Set(at++, result.id);
      values.Set(at++, result.error);
      values.Set(at++, head);
      values.Set(at++, result.ms);
      values.Set(at++, result.lingers);
    }
    Napi::Object answer = Napi::Object::New(env);
    answer.Set("values", values);
    answer.Set("isBusy", shared_->exchanges.busy());
    deferred_.Resolve(answer);
  }

private:
  Napi::Promise::Deferred deferred_;
  std::shared_ptr<SharedExchanges> shared_;
  std::chrono::milliseconds longest_;
  std::vector<ExchangeResult> results_;
};

// False if the list is not id, address, port, text and timeout of each request.
bool readExchangeRequests(const Napi::Array& values, std::vector<ExchangeRequest>& requests) {
  constexpr std::uint32_t kFields = 5;
  const std::uint32_t length = values.Length();
  for (std::uint32_t at = 0; at < length; at += kFields) {
    const Napi::Value id = values.Get(at);
    const Napi::Value address = values.Get(at + 1);
    const Napi::Value port = values.Get(at + 2);
    const Napi::Value text = values.Get(at + 3);
    const Napi::Value timeout = values.Get(at + 4);
    if (!id.IsNumber() || !address.IsString() || !port.IsNumber() || !text.IsString() || !timeout.IsNumber()) {
      return false;
    }
    requests.push_back({id.As<Napi::Number>().Uint32Value(), address.As<Napi::String>().Utf8Value(),
                        static_cast<std::uint16_t>(port.As<Napi::Number>().Uint32Value()), text.As<Napi::String>().Utf8Value(),
                        std::chrono::milliseconds(timeout.As<Napi::Number>().Uint32Value())});
  }
  return true;
}

Napi::Value runExchanges(const Napi::CallbackInfo& info, const std::shared_ptr<SharedExchanges>& shared) {
  const Napi::Env env = info.Env();
  std::vector<ExchangeRequest> requests;
  if (shared->running || !info[0].IsArray() || !info[1].IsNumber() || !readExchangeRequests(info[0].As<Napi::Array>(), requests)) {
    Napi::TypeError::New(env, "exchanges: expected a list of requests and a time, after the last call has ended")
        .ThrowAsJavaScriptException();
    return env.Undefined();
  }
  for (ExchangeRequest& request : requests) {
    shared->exchanges.add(std::move(request));
  }
  shared->running = true;
  const std::chrono::milliseconds longest(info[1].As<Napi::Number>().Uint32Value());
  auto* running = new RunningExchanges(env, shared, longest); // deletes itself when it is done
  running->Queue();
  return running->promise();
}

} // namespace

Napi::Value createExchanges(const Napi::CallbackInfo& info) {
  return Napi::Function::New(info.Env(), [shared = std::make_shared<SharedExchanges>()](const Napi::CallbackInfo& call) {
    return runExchanges(call, shared);
  });
}

} // namespace stellwerk
