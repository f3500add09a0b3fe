#include "scanner/addon/history.hpp"

#include "history/floats.hpp"
#include "scanner/addon/options.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <mutex>
#include <optional>
#include <span>

namespace stellwerk {
namespace {

std::optional<Kind> kindOfSeries(const SeriesTable& table, std::uint32_t id) {
  std::lock_guard lock(table.keysMutex());
  if (id >= table.keyCount() || !table.key(id)) {
    return std::nullopt;
  }
  return table.keyKind(id);
}

double numberOf(Kind kind, std::uint64_t word) {
  switch (kind) {
  case Kind::Counter:
    return static_cast<double>(word);
  case Kind::Integer:
    return static_cast<double>(static_cast<std::int64_t>(word));
  case Kind::Float:
    return std::bit_cast<double>(word);
  }
  return std::numeric_limits<double>::quiet_NaN();
}

} // namespace

Napi::Value HistoryReader::samples(const Napi::CallbackInfo& info, Scan& scan) {
  const Napi::Env env = info.Env();
  if (info.Length() < 2 || !info[0].IsNumber() || !info[1].IsNumber()) {
    failScanner(env, "history: expected an id and a number of samples");
    return env.Undefined();
  }
  const std::uint32_t id = info[0].As<Napi::Number>().Uint32Value();
  const double asked = info[1].As<Napi::Number>().DoubleValue();
  const auto samples = static_cast<std::uint32_t>(std::clamp(std::isnan(asked) ? 0 : asked, 0.0, 1e9));
  const auto kind = kindOfSeries(scan.series(), id);
  if (!kind) {
    return env.Null();
  }
  scan.publication().withHistory([&](const History& history) { decode(history, id, *kind, samples); });

  const std::size_t count = times_.size();
  auto timestamps = Napi::Float64Array::New(env, count);
  auto values = Napi::Float64Array::New(env, count);
  auto exact = Napi::BigInt64Array::New(env, count);
  if (exact.IsEmpty()) {
    return env.Undefined(); // the thread is being ended
  }
  std::copy(times_.begin(), times_.end(), timestamps.Data());
  std::copy(numbers_.begin(), numbers_.end(), values.Data());
  std::copy(words_.begin(), words_.end(), exact.Data());
  auto object = Napi::Object::New(env);
  object.Set("kind", static_cast<std::uint32_t>(*kind));
  object.Set("timestamps", timestamps);
  object.Set("values", values);
  object.Set("exact", exact);
  return object;
}

// Newest first into times_, numbers_ and words_; a missing sample is NaN.
void HistoryReader::decode(const History& history, std::uint32_t id, Kind kind, std::uint32_t samples) {
  const Timeline& timeline = history.timeline();
  const std::uint32_t end = timeline.end();
  const std::uint32_t count = std::min(samples, end - timeline.first());
  times_.resize(count);
  numbers_.assign(count, std::numeric_limits<double>::quiet_NaN());
  words_.assign(count, 0);
  for (std::uint32_t i = 0; i < count; ++i) {
    times_[i] = static_cast<double>(timeline.at(end - 1 - i));
  }
  history.read(id, end - count, end, [&](std::uint32_t scan, std::uint64_t word) {
    const std::size_t at = end - 1 - scan;
    words_[at] = static_cast<std::int64_t>(word);
    numbers_[at] = numberOf(kind, word);
  });
}

Napi::Value HistoryReader::scanTimes(const Napi::CallbackInfo& info, Scan& scan) {
  scan.publication().withHistory([&](const History& history) {
    const Timeline& timeline = history.timeline();
    times_.clear();
    for (std::uint32_t at = timeline.end(); at > timeline.first(); --at) {
      times_.push_back(static_cast<double>(timeline.at(at - 1)));
    }
  });
  auto times = Napi::Float64Array::New(info.Env(), times_.size());
  if (times.IsEmpty()) {
    return info.Env().Undefined(); // the thread is being ended
  }
  std::copy(times_.begin(), times_.end(), times.Data());
  return times;
}

Napi::Value readFloatsInto(const Napi::CallbackInfo& info, Scan& scan) {
  const Napi::Env env = info.Env();
  if (info.Length() < 3 || !info[0].IsNumber() || !info[1].IsNumber() || !info[2].IsTypedArray() ||
      info[2].As<Napi::TypedArray>().TypedArrayType() != napi_float64_array) {
    failScanner(env, "floats: expected an id, a time and a Float64Array");
    return env.Undefined();
  }
  const std::uint32_t id = info[0].As<Napi::Number>().Uint32Value();
  const double newest = info[1].As<Napi::Number>().DoubleValue();
  auto into = info[2].As<Napi::Float64Array>();
  const auto kind = kindOfSeries(scan.series(), id);
  if (!kind) {
    return Napi::Boolean::New(env, false);
  }
  const std::span<double> all(into.Data(), into.ElementLength());
  return Napi::Boolean::New(env, scan.publication().withHistory([&](const History& history) {
    return readFloats(history, id, *kind, newest, all);
  }));
}

} // namespace stellwerk
