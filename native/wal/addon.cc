// Node-API bindings for the receiver of a PostgreSQL log. src/native/wal.ts documents the interface.
#include "base/failure_text.hpp"
#include "wal/pump.hpp"

#include <fcntl.h>
#include <memory>
#include <napi.h>
#include <sys/eventfd.h>
#include <uv.h>

namespace stellwerk {
namespace {

// A worker closes the descriptors that it has opened when it ends, so the pump cannot take one over.
Fd duplicate(Napi::Value number) { return Fd(fcntl(number.ToNumber().Int32Value(), F_DUPFD_CLOEXEC, 0)); }

Napi::Value descriptorFailure(Napi::Env env) {
  Napi::Error::New(env, describe(Failure::of("receive a log", "fcntl"))).ThrowAsJavaScriptException();
  return env.Undefined();
}

Napi::Object eventObject(Napi::Env env, const PumpEvent& event) {
  auto object = Napi::Object::New(env);
  object.Set("kind", event.kind);
  object.Set("code", event.error == 0 ? "" : uv_err_name(-event.error));
  object.Set("fields", event.fields);
  return object;
}

struct Running {
  // Null after `stop`, which frees its buffers without waiting for the garbage collector.
  std::unique_ptr<Pump> pump;
  Napi::ThreadSafeFunction listener;
};

Napi::Object methodsOf(Napi::Env env, const std::shared_ptr<Running>& running) {
  auto object = Napi::Object::New(env);
  const auto add = [&](const char* name, auto method) {
    object.Set(name, Napi::Function::New(env, [running, method](const Napi::CallbackInfo& info) -> Napi::Value {
                 return running->pump ? method(*running, info) : info.Env().Undefined();
               }));
  };
  using Info = const Napi::CallbackInfo&;
  add("durable", [](Running& self, Info info) { return Napi::Value::From(info.Env(), self.pump->durable()); });
  add("silentMs", [](Running& self, Info info) { return Napi::Value::From(info.Env(), self.pump->silentMs()); });
  add("giveSegment", [](Running& self, Info info) {
    Fd file = duplicate(info[0]);
    if (!file) {
      return descriptorFailure(info.Env());
    }
    self.pump->giveSegment(std::move(file));
    return info.Env().Undefined();
  });
  add("acknowledge", [](Running& self, Info info) {
    self.pump->acknowledge();
    return info.Env().Undefined();
  });
  add("stop", [](Running& self, Info info) {
    self.pump.reset();
    self.listener.Release();
    return info.Env().Undefined();
  });
  return object;
}

Napi::Value startPump(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  if (!info[0].IsObject() || !info[1].IsFunction()) {
    Napi::TypeError::New(env, "wal: expected startPump(options, listener)").ThrowAsJavaScriptException();
    return env.Undefined();
  }
  const auto given = info[0].As<Napi::Object>();
  const auto number = [&](const char* name) { return given.Get(name).ToNumber().Int64Value(); };
  PumpOptions options{.socket = duplicate(given.Get("socket")),
                      .acknowledgedFile = duplicate(given.Get("acknowledgedFile")),
                      .wake = Fd(eventfd(0, EFD_CLOEXEC)),
                      .command = given.Get("command").ToString(),
                      .segmentBytes = static_cast<std::uint64_t>(number("segmentBytes")),
                      .position = static_cast<std::uint64_t>(number("position")),
                      .askMs = static_cast<int>(number("askMs")),
                      .pauseMs = static_cast<int>(number("pauseMs")),
                      .silenceMs = static_cast<int>(number("silenceMs"))};
  if (!options.socket || !options.acknowledgedFile || !options.wake) {
    return descriptorFailure(env);
  }
  const auto running = std::make_shared<Running>(std::make_unique<Pump>(std::move(options)));
  // The finalizer also runs when a worker is terminated, so no thread outlives its listener.
  running->listener = Napi::ThreadSafeFunction::New(env, info[1].As<Napi::Function>(), "log pump", 0, 1,
                                                    [running](Napi::Env) { running->pump.reset(); });
  running->pump->start([listener = running->listener](PumpEvent event) {
    listener.NonBlockingCall([event](Napi::Env env, Napi::Function function) { function.Call({eventObject(env, event)}); });
  });
  return methodsOf(env, running);
}

Napi::Object initialise(Napi::Env env, Napi::Object exports) {
  exports.Set("startPump", Napi::Function::New(env, startPump));
  return exports;
}

NODE_API_MODULE(wal, initialise)

} // namespace
} // namespace stellwerk
