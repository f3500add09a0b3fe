// Checks and converts the arguments of the addon's functions.
#pragma once

#include <napi.h>

#include <string>
#include <vector>

namespace stellwerk {

// Throws a TypeError unless `right` is true. If this returns false, the caller must return at once.
inline bool expect(const Napi::CallbackInfo& info, bool right, const char* what) {
  if (!right) {
    Napi::TypeError::New(info.Env(), std::string("container: ") + what).ThrowAsJavaScriptException();
  }
  return right;
}

inline Napi::Value refuse(const Napi::CallbackInfo& info, const char* what) {
  expect(info, false, what);
  return info.Env().Undefined();
}

// Returns an empty list if the value is not an array.
inline std::vector<std::string> stringsOf(const Napi::Value& value) {
  std::vector<std::string> strings;
  if (value.IsArray()) {
    const auto list = value.As<Napi::Array>();
    for (std::uint32_t index = 0; index < list.Length(); index++) {
      strings.push_back(list.Get(index).ToString().Utf8Value());
    }
  }
  return strings;
}

inline std::vector<int> integersOf(const Napi::Array& list) {
  std::vector<int> integers;
  for (std::uint32_t index = 0; index < list.Length(); index++) {
    integers.push_back(list.Get(index).ToNumber().Int32Value());
  }
  return integers;
}

} // namespace stellwerk
