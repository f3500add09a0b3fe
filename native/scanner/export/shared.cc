#include "scanner/export/shared.hpp"

namespace stellwerk {
namespace {

struct Shared {
  std::mutex mutex;
  std::map<std::uint64_t, std::weak_ptr<SharedScan>> byNumber;
  std::uint64_t last = 0;
};

// Never destroyed, because threads may still run while static objects are destroyed.
Shared& all() {
  static auto* const shared = new Shared;
  return *shared;
}

} // namespace

SharedScan::SharedScan(ScanOptions options) : scan(std::move(options)) {}
SharedScan::~SharedScan() = default;

SharedScan::Listening::~Listening() {
  std::lock_guard lock(shared_.mutex_);
  shared_.listeners_.erase(number_);
}

std::unique_ptr<SharedScan::Listening> SharedScan::listen(std::function<void()> scanned) {
  std::lock_guard lock(mutex_);
  listeners_.emplace(++lastListener_, std::move(scanned));
  return std::make_unique<Listening>(*this, lastListener_);
}

void SharedScan::tell() {
  std::lock_guard lock(mutex_);
  for (const auto& [number, scanned] : listeners_) {
    scanned();
  }
}

std::uint64_t shareScan(const std::shared_ptr<SharedScan>& shared) {
  std::lock_guard lock(all().mutex);
  auto& byNumber = all().byNumber;
  for (auto entry = byNumber.begin(); entry != byNumber.end();) {
    const auto known = entry->second.lock();
    if (known == shared) {
      return entry->first;
    }
    entry = known ? std::next(entry) : byNumber.erase(entry);
  }
  byNumber.emplace(++all().last, shared);
  return all().last;
}

std::shared_ptr<SharedScan> sharedScan(std::uint64_t number) {
  std::lock_guard lock(all().mutex);
  const auto entry = all().byNumber.find(number);
  return entry == all().byNumber.end() ? nullptr : entry->second.lock();
}

} // namespace stellwerk
