#include "sync/unchanged.hpp"

#include "hash/parallel.hpp"

#include <fcntl.h>
#include <memory>
#include <numeric>
#include <unistd.h>

namespace stellwerk {
namespace {

// Enough to keep the lanes of digestAll() busy. They are open at the same time.
constexpr std::size_t kFilesAtOnce = 32;

void linkGroup(int donor, int root, std::span<const SmallFile> files, std::uint8_t* linked) {
  // The longest messages start first, so that the lanes finish together.
  std::vector<std::size_t> order(files.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, std::greater(), [&](std::size_t index) { return files[index].entry.size; });
  std::size_t bytes = 0;
  for (const SmallFile& file : files) {
    bytes += static_cast<std::size_t>(file.entry.size);
  }
  const auto buffer = std::make_unique_for_overwrite<std::uint8_t[]>(bytes);
  std::uint8_t* into = buffer.get();
  std::vector<std::pair<std::size_t, Fd>> opened;
  std::vector<Message> contents;
  for (const std::size_t index : order) {
    const ImageEntry& entry = files[index].entry;
    const auto size = static_cast<std::size_t>(entry.size);
    // Each new link makes the access time outdated, so reading would write the inode once more.
    Fd file = openLinkable(donor, entry.path, entry, O_NOATIME);
    if (file && pread(file.get(), into, size, 0) == entry.size) {
      opened.emplace_back(index, std::move(file));
      contents.emplace_back(into, size);
      into += size;
    }
  }
  std::vector<ChunkDigest> digests(contents.size());
  digestAll(contents, digests.data());
  for (std::size_t at = 0; at < opened.size(); ++at) {
    const auto& [index, file] = opened[at];
    linked[index] = digests[at] == files[index].digest && linkOpenFile(file, root, files[index].entry);
  }
}

} // namespace

void linkUnchanged(int donor, int root, std::span<const SmallFile> files, unsigned threads, std::uint8_t* linked) {
  const std::size_t groups = (files.size() + kFilesAtOnce - 1) / kFilesAtOnce;
  static_cast<void>(inParallel(groups, threads, 1, [&](std::size_t group) -> Result<Done> {
    const std::size_t first = group * kFilesAtOnce;
    linkGroup(donor, root, files.subspan(first, std::min(kFilesAtOnce, files.size() - first)), linked + first);
    return Done{};
  }));
}

} // namespace stellwerk
