// Node-API bindings for the distribution of folders. src/native/sync.ts documents the interface.
#include "base/failure_object.hpp"
#include "base/fd.hpp"
#include "container/kernel.hpp"
#include "hash/blake2b.hpp"
#include "sync/listing.hpp"

#include <cstdio>
#include <fcntl.h>
#include <napi.h>
#include <sys/xattr.h>

namespace stellwerk {
namespace {

Napi::Value wrongArguments(Napi::Env env, const char* usage) {
  Napi::TypeError::New(env, std::string("sync: expected ") + usage).ThrowAsJavaScriptException();
  return env.Undefined();
}

Napi::Value digestBytes(const Napi::CallbackInfo& info) {
  if (!info[0].IsBuffer()) {
    return wrongArguments(info.Env(), "digest(bytes)");
  }
  const auto bytes = info[0].As<Napi::Buffer<std::uint8_t>>();
  std::uint8_t digest[32];
  Blake2b hash(sizeof digest);
  hash.update({bytes.Data(), bytes.Length()});
  hash.finish(digest);
  std::string hex;
  for (const std::uint8_t byte : digest) {
    hex += "0123456789abcdef"[byte >> 4];
    hex += "0123456789abcdef"[byte & 15];
  }
  return Napi::String::New(info.Env(), hex);
}

Napi::Value openBeneath(const Napi::CallbackInfo& info) {
  if (!info[0].IsNumber() || !info[1].IsBuffer() || !info[2].IsNumber()) {
    return wrongArguments(info.Env(), "openBeneath(folder, path, flags)");
  }
  const auto bytes = info[1].As<Napi::Buffer<char>>();
  const std::string path(bytes.Data(), bytes.Length());
  const std::uint64_t flags = info[2].As<Napi::Number>().Uint32Value() | O_CLOEXEC | O_NONBLOCK;
  Fd file(kernel::openat2(info[0].As<Napi::Number>().Int32Value(), path.c_str(),
                          {.flags = flags,
                           .mode = (flags & O_CREAT) != 0 ? 0600u : 0u,
                           .resolve = kernel::kResolveBeneath | kernel::kResolveNoSymlinks}));
  if (!file) {
    return failureObject(info.Env(), Failure::of("open a file of an image", "openat2", path.c_str()));
  }
  return Napi::Number::New(info.Env(), file.release());
}

Napi::Value renameFolder(const Napi::CallbackInfo& info) {
  if (!info[0].IsString() || !info[1].IsString() || !info[2].IsBoolean()) {
    return wrongArguments(info.Env(), "rename(from, to, exchange)");
  }
  const std::string from = info[0].As<Napi::String>();
  const std::string to = info[1].As<Napi::String>();
  const unsigned flags = info[2].As<Napi::Boolean>().Value() ? RENAME_EXCHANGE : RENAME_NOREPLACE;
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), flags) != 0) {
    return failureObject(info.Env(), Failure::of("place an image", "renameat2", to.c_str()));
  }
  return info.Env().Null();
}

Napi::Value hasAttributes(const Napi::CallbackInfo& info) {
  if (!info[0].IsNumber()) {
    return wrongArguments(info.Env(), "hasAttributes(file)");
  }
  return Napi::Boolean::New(info.Env(), flistxattr(info[0].As<Napi::Number>().Int32Value(), nullptr, 0) > 0);
}

Napi::Value listEntries(const Napi::CallbackInfo& info) {
  if (!info[0].IsString()) {
    return wrongArguments(info.Env(), "listTree(root)");
  }
  const auto listed = listTree(info[0].As<Napi::String>());
  if (!listed) {
    return failureObject(info.Env(), listed.failure());
  }
  const auto& [entries, lastChangeMs] = listed.value();
  auto result = Napi::Object::New(info.Env());
  result.Set("entries", Napi::Buffer<char>::Copy(info.Env(), entries.data(), entries.size()));
  result.Set("lastChangeMs", static_cast<double>(lastChangeMs));
  return result;
}

Napi::Object initialise(Napi::Env env, Napi::Object exports) {
  exports.Set("digest", Napi::Function::New(env, digestBytes));
  exports.Set("openBeneath", Napi::Function::New(env, openBeneath));
  exports.Set("rename", Napi::Function::New(env, renameFolder));
  exports.Set("hasAttributes", Napi::Function::New(env, hasAttributes));
  exports.Set("listTree", Napi::Function::New(env, listEntries));
  return exports;
}

NODE_API_MODULE(sync, initialise)

} // namespace
} // namespace stellwerk
