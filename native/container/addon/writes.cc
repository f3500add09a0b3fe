#include "container/addon/writes.hpp"

#include "base/fd.hpp"
#include "container/addon/arguments.hpp"
#include "container/addon/descriptors.hpp"

#include <cstdint>
#include <fcntl.h>
#include <string>
#include <sys/fanotify.h>
#include <sys/inotify.h>

namespace stellwerk {
namespace {

Napi::Value failedWatch(Napi::Env env, const char* call, const std::string& path) {
  return wrapFailure(env, Failure::of("watch for writes", call, path.c_str()));
}

Napi::Value watchFileSystem(const Napi::CallbackInfo& info) {
  if (!info[0].IsString()) {
    return refuse(info, "watchFileSystem: expected a path");
  }
  const std::string path = info[0].As<Napi::String>().Utf8Value();
  Fd group(fanotify_init(FAN_CLASS_NOTIF | FAN_REPORT_FID | FAN_CLOEXEC | FAN_NONBLOCK, O_RDONLY));
  if (!group) {
    return failedWatch(info.Env(), "fanotify_init", path);
  }
  constexpr std::uint64_t kWrites = FAN_MODIFY | FAN_ATTRIB | FAN_CREATE | FAN_DELETE | FAN_MOVE | FAN_ONDIR;
  if (fanotify_mark(group.get(), FAN_MARK_ADD | FAN_MARK_FILESYSTEM, kWrites, AT_FDCWD, path.c_str()) != 0) {
    return failedWatch(info.Env(), "fanotify_mark", path);
  }
  return Napi::Number::New(info.Env(), group.release());
}

Napi::Value watchFolders(const Napi::CallbackInfo& info) {
  if (!info[0].IsArray()) {
    return refuse(info, "watchFolders: expected paths");
  }
  Fd group(inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
  if (!group) {
    return failedWatch(info.Env(), "inotify_init1", "");
  }
  auto watches = Napi::Array::New(info.Env());
  for (const std::string& path : stringsOf(info[0])) {
    const int watch = inotify_add_watch(group.get(), path.c_str(), IN_MODIFY | IN_ONLYDIR | IN_DONT_FOLLOW);
    if (watch < 0) {
      return failedWatch(info.Env(), "inotify_add_watch", path);
    }
    watches.Set(watches.Length(), watch);
  }
  auto object = Napi::Object::New(info.Env());
  object.Set("fd", group.release());
  object.Set("watches", watches);
  return object;
}

} // namespace

void exportWriteCalls(Napi::Env env, Napi::Object exports) {
  exports.Set("watchFileSystem", Napi::Function::New(env, watchFileSystem));
  exports.Set("watchFolders", Napi::Function::New(env, watchFolders));
}

} // namespace stellwerk
