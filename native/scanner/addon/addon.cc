// Node-API bindings of the scanner. src/native/scanner.ts documents the interface.
#include "scanner/addon/exchanges.hpp"
#include "scanner/addon/objects.hpp"
#include "scanner/addon/scanner.hpp"
#include "scanner/addon/sockets.hpp"
#include "scanner/addon/stall_watch.hpp"

#include <malloc.h>
#include <napi.h>

namespace stellwerk {
namespace {

// The class of this environment, kept for createScanner.
struct AddonData {
  Napi::FunctionReference scanner;
  Napi::FunctionReference stallWatch;
};

Napi::Value createScanner(const Napi::CallbackInfo& info) {
  return info.Env().GetInstanceData<AddonData>()->scanner.New({info.Length() > 0 ? info[0] : info.Env().Undefined()});
}

Napi::Value watchEventLoop(const Napi::CallbackInfo& info) {
  return info.Env().GetInstanceData<AddonData>()->stallWatch.New({info[0], info[1]});
}

// mallopt(3). glibc gives each thread an arena of its own and lets what it takes for large blocks rise to 32 MiB: a daemon
// that lives for months then keeps many times what it needs. Two arenas, so that the scan does not wait for the event
// loop; large blocks go back to the system at once.
void keepMallocSmall() {
  constexpr int kArenas = 2;
  constexpr int kLargeBytes = 256 * 1024;
  mallopt(M_ARENA_MAX, kArenas);
  mallopt(M_MMAP_THRESHOLD, kLargeBytes);
  mallopt(M_TRIM_THRESHOLD, 2 * kLargeBytes);
}

void freeBuffer(const Napi::CallbackInfo& info) {
  if (!info[0].IsBuffer()) {
    return;
  }
  const auto bytes = info[0].As<Napi::Uint8Array>();
  // Small buffers share their memory with others.
  if (bytes.ByteLength() == bytes.ArrayBuffer().ByteLength()) {
    bytes.ArrayBuffer().Detach();
  }
}

Napi::Object init(Napi::Env env, Napi::Object exports) {
  keepMallocSmall();
  auto* data = new AddonData{Napi::Persistent(ScannerObject::define(env)), Napi::Persistent(StallWatchObject::define(env))};
  env.SetInstanceData(data); // deleted with the environment
  exports.Set("createScanner", Napi::Function::New(env, createScanner));
  exports.Set("watchEventLoop", Napi::Function::New(env, watchEventLoop));
  exports.Set("createExchanges", Napi::Function::New(env, createExchanges));
  exports.Set("freeBuffer", Napi::Function::New(env, freeBuffer));
  exports.Set("readSockets", Napi::Function::New(env, readSockets));
  exports.Set("readPss", Napi::Function::New(env, readPss));
  return exports;
}

} // namespace

NODE_API_MODULE(scanner, init)

} // namespace stellwerk
