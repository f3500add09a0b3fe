#include "scanner/addon/options.hpp"

#include "scanner/files/kept_file.hpp"

#include <cmath>
#include <fcntl.h>
#include <type_traits>

namespace stellwerk {
namespace {

// random(4): another one at each boot.
std::string bootId() {
  Reader reader{FdBudget(0)};
  KeptFile file;
  std::string_view text;
  return file.read(reader, AT_FDCWD, "/proc/sys/kernel/random/boot_id", text)
             ? std::string(text.substr(0, text.find('\n')))
             : std::string();
}

} // namespace

bool failScanner(Napi::Env env, const std::string& message) {
  Napi::TypeError::New(env, "scanner: " + message).ThrowAsJavaScriptException();
  return false;
}

bool readScanOptions(const Napi::CallbackInfo& info, ScanOptions& options) {
  if (info.Length() < 1 || !info[0].IsObject()) {
    return failScanner(info.Env(), "options: expected an object");
  }
  const auto object = info[0].As<Napi::Object>();
  auto number = [&](const char* name, double least, double most, auto& into) {
    const Napi::Value value = object.Get(name);
    const double given = value.IsNumber() ? value.As<Napi::Number>().DoubleValue() : std::nan("");
    if (!(given >= least && given <= most)) {
      return failScanner(info.Env(), std::string(name) + ": expected a number from " + std::to_string(std::int64_t(least)) +
                                  " to " + std::to_string(std::int64_t(most)));
    }
    into = static_cast<std::decay_t<decltype(into)>>(given);
    return true;
  };
  auto text = [&](const char* name, std::string& into) {
    const Napi::Value value = object.Get(name);
    if (!value.IsString()) {
      return failScanner(info.Env(), std::string(name) + ": expected a string");
    }
    into = value.As<Napi::String>().Utf8Value();
    return true;
  };
  const Napi::Value processMetrics = object.Get("processMetrics");
  options.processMetrics = !processMetrics.ToBoolean() ? ProcessMetrics::None
                           : processMetrics.IsString() && processMetrics.As<Napi::String>().Utf8Value() == "by-name"
                               ? ProcessMetrics::ByName
                               : ProcessMetrics::ByPid;
  options.perCpu = object.Get("perCpu").ToBoolean();
  options.pressureAverages = object.Get("pressureAverages").ToBoolean();
  options.bootId = bootId();
  constexpr double kWeekMs = 7.0 * 24 * 3'600'000;
  return number("intervalMs", 10, 3'600'000, options.intervalMs) &&
         number("keepHistoryMs", 1'000, kWeekMs, options.keepHistoryMs) &&
         number("maxSeries", 1, 10'000'000, options.maxSeries) && text("procRoot", options.procRoot) &&
         text("sysRoot", options.sysRoot);
}

} // namespace stellwerk
