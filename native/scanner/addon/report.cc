#include "scanner/addon/report.hpp"

#include "scanner/addon/options.hpp"

#include <cmath>
#include <string>

namespace stellwerk {
namespace {

// False if `given` is neither undefined nor an object of strings.
bool readLabels(const Napi::Value& given, std::map<std::string, std::string>& labels) {
  if (!given.IsObject()) {
    return given.IsUndefined();
  }
  const auto object = given.As<Napi::Object>();
  const Napi::Array keys = object.GetPropertyNames();
  for (std::uint32_t i = 0; i < keys.Length(); ++i) {
    const Napi::Value key = keys.Get(i);
    const Napi::Value value = object.Get(key);
    if (!key.IsString() || !value.IsString()) {
      return false;
    }
    labels[key.As<Napi::String>().Utf8Value()] = value.As<Napi::String>().Utf8Value();
  }
  return true;
}

// False if the entry is not { group, name, labels, kind, value }, or if the value does not fit the kind.
bool readMetric(std::vector<std::pair<Reported::Name, Reported::Value>>& values, const Napi::Object& entry) {
  const Napi::Value group = entry.Get("group");
  const Napi::Value name = entry.Get("name");
  const Napi::Value kind = entry.Get("kind");
  const Napi::Value value = entry.Get("value");
  const double number = value.IsNumber() ? value.As<Napi::Number>().DoubleValue() : std::nan("");
  const double code = kind.IsNumber() ? kind.As<Napi::Number>().DoubleValue() : -1;
  const bool isKind = code == 0 || code == 1 || code == 2;
  const auto fitting = isKind ? Reported::valueOf(static_cast<Kind>(static_cast<int>(code)), number) : std::nullopt;
  if (!group.IsString() || !name.IsString() || !fitting) {
    return false;
  }
  Reported::Name full{group.As<Napi::String>().Utf8Value(), name.As<Napi::String>().Utf8Value(), {}};
  if (!readLabels(entry.Get("labels"), full.labels)) {
    return false;
  }
  values.emplace_back(std::move(full), *fitting);
  return true;
}

} // namespace

Napi::Value reportNumbers(const Napi::CallbackInfo& info, Scan& scan) {
  const Napi::Env env = info.Env();
  if (info[0].IsTypedArray() && info[0].As<Napi::TypedArray>().TypedArrayType() == napi_float64_array) {
    const auto numbers = info[0].As<Napi::Float64Array>();
    return Napi::Boolean::New(env, scan.reported().update({numbers.Data(), numbers.ElementLength()}));
  }
  if (info.Length() < 1 || !info[0].IsArray()) {
    failScanner(env, "report: expected an array");
    return env.Undefined();
  }
  const auto metrics = info[0].As<Napi::Array>();
  std::vector<std::pair<Reported::Name, Reported::Value>> values;
  for (std::uint32_t i = 0; i < metrics.Length(); ++i) {
    const Napi::Value entry = metrics.Get(i);
    if (!readMetric(values, entry.IsObject() ? entry.As<Napi::Object>() : Napi::Object::New(env))) {
      failScanner(env, "report: entry " + std::to_string(i) + ": expected a group, a name, a kind and a number");
      return env.Undefined();
    }
  }
  scan.reported().set(std::move(values));
  return env.Undefined();
}

} // namespace stellwerk
