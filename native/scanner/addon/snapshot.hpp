// The newest values of all series, for JavaScript.
#pragma once

#include "scanner/scan.hpp"

#include <array>
#include <memory>
#include <napi.h>
#include <utility>

namespace stellwerk {

class SnapshotObjects {
public:
  // The same object until the next scan.
  Napi::Object newest(Napi::Env env, Scan& scan);

private:
  Napi::Object buffersOf(Napi::Env env, const std::shared_ptr<SnapshotMemory>& memory);

  Napi::ObjectReference snapshot_;
  SnapshotView view_; // what snapshot_ shows
  std::array<std::pair<std::shared_ptr<SnapshotMemory>, Napi::ObjectReference>, 3> buffers_;
  std::size_t nextBuffers_ = 0;
};

} // namespace stellwerk
