#include "scanner/addon/snapshot.hpp"

namespace stellwerk {
namespace {

// A buffer over memory that lives as long as the buffer.
Napi::ArrayBuffer bufferOver(Napi::Env env, const std::shared_ptr<SnapshotMemory>& memory, void* bytes,
                             std::size_t size) {
  auto* owner = new std::shared_ptr<SnapshotMemory>(memory);
  return Napi::ArrayBuffer::New(
      env, bytes, size, [](Napi::Env, void*, std::shared_ptr<SnapshotMemory>* held) { delete held; }, owner);
}

} // namespace

Napi::Object SnapshotObjects::newest(Napi::Env env, Scan& scan) {
  SnapshotView view = scan.publication().snapshot();
  if (!snapshot_.IsEmpty() && view.generation == view_.generation) {
    return snapshot_.Value();
  }
  auto object = Napi::Object::New(env);
  object.Set("generation", static_cast<double>(view.generation));
  object.Set("timestamp", static_cast<double>(view.timestamp));
  object.Set("movedMs", static_cast<double>(view.movedMs));
  object.Set("seriesCount", view.count);
  const Napi::Object buffers = buffersOf(env, view.memory);
  const auto values = buffers.Get("values").As<Napi::ArrayBuffer>();
  object.Set("unsigned", Napi::BigUint64Array::New(env, view.count, values, 0));
  object.Set("signed", Napi::BigInt64Array::New(env, view.count, values, 0));
  object.Set("float", Napi::Float64Array::New(env, view.count, values, 0));
  object.Set("kinds", Napi::Uint8Array::New(env, view.count, buffers.Get("kinds").As<Napi::ArrayBuffer>(), 0));
  object.Set("fresh", Napi::Uint8Array::New(env, view.count, buffers.Get("fresh").As<Napi::ArrayBuffer>(), 0));
  snapshot_ = Napi::Persistent(object);
  view_ = std::move(view);
  return object;
}

// The memories take turns, so their buffers are made once.
Napi::Object SnapshotObjects::buffersOf(Napi::Env env, const std::shared_ptr<SnapshotMemory>& memory) {
  auto object = Napi::Object::New(env);
  // Before the first scan; the slots below are empty then, and would look like its buffers.
  if (!memory) {
    for (const char* name : {"values", "kinds", "fresh"}) {
      object.Set(name, Napi::ArrayBuffer::New(env, 0));
    }
    return object;
  }
  for (auto& [known, buffers] : buffers_) {
    if (known == memory) {
      return buffers.Value();
    }
  }
  object.Set("values", bufferOver(env, memory, memory->values.get(), memory->capacity * sizeof(std::uint64_t)));
  object.Set("kinds", bufferOver(env, memory, memory->kinds.get(), memory->capacity));
  object.Set("fresh", bufferOver(env, memory, memory->fresh.get(), memory->capacity));
  auto& [known, buffers] = buffers_[nextBuffers_++ % buffers_.size()];
  known = memory;
  buffers = Napi::Persistent(object);
  return object;
}

} // namespace stellwerk
