#include "sync/spans.hpp"

#include "container/kernel.hpp"
#include "hash/parallel.hpp"

#include <fcntl.h>
#include <memory>

namespace stellwerk {
namespace {

constexpr const char* kReadStep = "read a file of an image";
// Keeps the lanes of digestAll() busy, and the bytes in the cache of the processor.
constexpr std::size_t kGroupBytes = 1024 * 1024;

Result<Message> readAvailable(int root, const FileSpan& span, std::uint8_t* into) {
  const auto file = openInImage(root, span.path, O_RDONLY);
  if (!file) {
    return file.failure();
  }
  std::size_t length = 0;
  for (ssize_t got = 1; got > 0 && length < span.size; length += static_cast<std::size_t>(got)) {
    got = pread(file.value().get(), into + length, span.size - length, span.offset + static_cast<off_t>(length));
    if (got < 0) {
      return Failure::of(kReadStep, "pread", span.path.c_str());
    }
  }
  return Message(into, length);
}

struct SpanGroup {
  std::size_t first = 0;
  std::size_t count = 0;
  std::size_t bytes = 0;
};

} // namespace

Result<Fd> openInImage(int root, const std::string& path, int flags) {
  Fd file(kernel::openat2(root, path.c_str(),
                          {.flags = static_cast<std::uint64_t>(flags | O_CLOEXEC | O_NONBLOCK),
                           .mode = (flags & O_CREAT) != 0 ? 0600u : 0u,
                           .resolve = kernel::kResolveBeneath | kernel::kResolveNoSymlinks}));
  if (!file) {
    return Failure::of("open a file of an image", "openat2", path.c_str());
  }
  return file;
}

Result<Done> readSpan(int root, const FileSpan& span, std::uint8_t* into) {
  const auto read = readAvailable(root, span, into);
  if (!read) {
    return read.failure();
  }
  if (read.value().size() < span.size) {
    return Failure::of(kReadStep, "pread", span.path.c_str(), ENODATA);
  }
  return Done{};
}

Result<Done> writeSpan(int root, const FileSpan& span, const std::uint8_t* from) {
  const auto file = openInImage(root, span.path, O_WRONLY | O_CREAT);
  if (!file) {
    return file.failure();
  }
  for (std::size_t at = 0; at < span.size;) {
    const ssize_t written = pwrite(file.value().get(), from + at, span.size - at, span.offset + static_cast<off_t>(at));
    if (written < 0) {
      return Failure::of("write a file of an image", "pwrite", span.path.c_str());
    }
    at += static_cast<std::size_t>(written);
  }
  return Done{};
}

Result<std::vector<ChunkDigest>> digestSpans(int root, std::span<const FileSpan> spans, unsigned threads) {
  std::vector<SpanGroup> groups;
  for (std::size_t index = 0; index < spans.size(); ++index) {
    if (groups.empty() || groups.back().bytes + spans[index].size > kGroupBytes) {
      groups.push_back({.first = index});
    }
    groups.back().count += 1;
    groups.back().bytes += spans[index].size;
  }
  std::vector<ChunkDigest> digests(spans.size());
  const auto done = inParallel(groups.size(), threads, 1, [&](std::size_t index) -> Result<Done> {
    const auto [first, count, bytes] = groups[index];
    const auto buffer = std::make_unique_for_overwrite<std::uint8_t[]>(bytes);
    std::uint8_t* into = buffer.get();
    std::vector<Message> messages;
    for (const FileSpan& span : spans.subspan(first, count)) {
      const auto read = readAvailable(root, span, into);
      if (!read) {
        return read.failure();
      }
      messages.push_back(read.value());
      into += span.size;
    }
    digestAll(messages, &digests[first]);
    return Done{};
  });
  if (!done) {
    return done.failure();
  }
  return digests;
}

} // namespace stellwerk
