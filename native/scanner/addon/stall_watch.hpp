// The watch over the event loop, for JavaScript.
#pragma once

#include "scanner/stall_watch.hpp"

#include <chrono>
#include <memory>
#include <napi.h>

namespace stellwerk {

// watchEventLoop(limitMs, exitCode): { beat(), stop() }.
class StallWatchObject final : public Napi::ObjectWrap<StallWatchObject> {
public:
  static Napi::Function define(Napi::Env env) {
    using Self = StallWatchObject;
    return DefineClass(env, "StallWatch", {InstanceMethod<&Self::beat>("beat"), InstanceMethod<&Self::stop>("stop")});
  }
  explicit StallWatchObject(const Napi::CallbackInfo& info) : Napi::ObjectWrap<StallWatchObject>(info) {
    const auto limit = info[0].ToNumber().Int64Value();
    const auto code = info[1].ToNumber().Int32Value();
    watch_ = std::make_unique<StallWatch>(std::chrono::milliseconds(limit), code);
  }

private:
  void beat(const Napi::CallbackInfo&) {
    if (watch_) {
      watch_->beat();
    }
  }
  void stop(const Napi::CallbackInfo&) { watch_.reset(); }

  std::unique_ptr<StallWatch> watch_;
};

} // namespace stellwerk
