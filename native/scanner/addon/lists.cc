#include "scanner/addon/lists.hpp"

#include "scanner/addon/objects.hpp"
#include "scanner/addon/options.hpp"
#include "scanner/export/shared.hpp"

#include <algorithm>
#include <mutex>
#include <string_view>
#include <unistd.h>
#include <vector>

namespace stellwerk {
namespace {

Napi::Object labelsObject(Napi::Env env, const std::vector<OwnedLabel>& labels) {
  auto object = Napi::Object::New(env);
  for (const auto& [name, value] : labels) {
    object.Set(Napi::String::New(env, name), value); // a name may hold a zero
  }
  return object;
}

Napi::Object keyObject(Napi::Env env, std::uint32_t id, Kind kind, std::string_view key) {
  auto labels = Napi::Object::New(env);
  decodeKey(key, [&](std::string_view name, std::string_view value) {
    labels.Set(Napi::String::New(env, name.data(), name.size()),
               Napi::String::New(env, value.data(), value.size()));
  });
  auto entry = Napi::Object::New(env);
  entry.Set("id", id);
  entry.Set("kind", static_cast<std::uint32_t>(kind));
  entry.Set("labels", labels);
  return entry;
}

} // namespace

Napi::Value listKeys(const Napi::CallbackInfo& info, Scan& scan) {
  const Napi::Env env = info.Env();
  if (info.Length() < 1 || !info[0].IsNumber()) {
    failScanner(env, "keysSince: expected a number");
    return env.Undefined();
  }
  auto keys = Napi::Array::New(env);
  std::uint32_t found = 0;
  eachKey(scan.series(), info[0].As<Napi::Number>().Uint32Value(),
          [&](std::uint32_t id, Kind kind, std::string_view key) { keys.Set(found++, keyObject(env, id, kind, key)); });
  return keys;
}

Napi::Value readKey(const Napi::CallbackInfo& info, Scan& scan) {
  if (!info[0].IsNumber()) {
    failScanner(info.Env(), "key: expected a number");
    return info.Env().Undefined();
  }
  const std::uint32_t id = info[0].As<Napi::Number>().Uint32Value();
  const SeriesTable& table = scan.series();
  std::unique_lock lock(table.keysMutex());
  if (id >= table.keyCount() || !table.key(id)) {
    return info.Env().Null();
  }
  const std::string key(*table.key(id));
  const Kind kind = table.keyKind(id);
  lock.unlock(); // the scan must not wait for a garbage collection
  return keyObject(info.Env(), id, kind, key);
}

Napi::Value listKeyVersions(Napi::Env env, Scan& scan) {
  std::unique_lock lock(scan.series().keysMutex());
  const std::vector<std::uint32_t> versions = scan.series().keyVersions();
  lock.unlock();
  auto copy = Napi::Uint32Array::New(env, versions.size());
  if (!copy.IsEmpty()) { // empty while the thread is terminated
    std::copy(versions.begin(), versions.end(), copy.Data());
  }
  return copy;
}

Napi::Value listProcesses(Napi::Env env, Scan& scan) {
  const auto rows = scan.publication().processes();
  auto all = Napi::Array::New(env, rows->size());
  std::uint32_t at = 0;
  const auto pageSize = static_cast<double>(sysconf(_SC_PAGESIZE));
  for (const ProcessRow& row : *rows) {
    all.Set(at++, processObject(env, row, pageSize));
  }
  return all;
}

Napi::Value listStates(Napi::Env env, Scan& scan) {
  const auto [rows, timestamp] = scan.publication().states();
  auto all = Napi::Array::New(env, rows->size());
  std::uint32_t at = 0;
  for (const StateRow& row : *rows) {
    auto object = Napi::Object::New(env);
    object.Set("labels", labelsObject(env, row.labels));
    object.Set("timestamp", static_cast<double>(timestamp));
    object.Set("since", static_cast<double>(row.since));
    object.Set("text", row.text);
    all.Set(at++, object);
  }
  return all;
}

Napi::Value listAnomalies(Napi::Env env, Scan& scan) {
  const auto rows = scan.publication().anomalies();
  auto all = Napi::Array::New(env, rows->size());
  std::uint32_t at = 0;
  for (const Anomaly& row : *rows) {
    auto object = Napi::Object::New(env);
    object.Set("id", row.id);
    object.Set("score", row.score);
    object.Set("since", static_cast<double>(row.since));
    all.Set(at++, object);
  }
  return all;
}

} // namespace stellwerk
