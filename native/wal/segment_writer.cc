#include "wal/segment_writer.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/uio.h>

namespace stellwerk {

int SegmentWriter::use(Fd file) noexcept {
  file_ = std::move(file);
  // The next write repeats the start of its block.
  const auto known = static_cast<ssize_t>(durable_ - bufferStart());
  if (pread(file_.get(), buffer_, static_cast<std::size_t>(known), static_cast<off_t>(bufferStart() % segmentBytes_)) != known) {
    return EIO;
  }
  // A file system without direct I/O refuses this, and its writes go through the page cache.
  fcntl(file_.get(), F_SETFL, O_DIRECT);
  return 0;
}

int SegmentWriter::append(std::span<const std::uint8_t>& bytes) noexcept {
  const auto count = std::min<std::uint64_t>(bytes.size(), segmentBytes_ - position_ % segmentBytes_);
  std::memcpy(buffer_ + (position_ - bufferStart()), bytes.data(), count);
  position_ += count;
  bytes = bytes.subspan(count);
  if (count == 0 || position_ % segmentBytes_ != 0) {
    return 0;
  }
  const int error = flush();
  file_.reset();
  return error;
}

int SegmentWriter::flush() noexcept {
  if (durable_ == position_) {
    return 0;
  }
  const std::uint64_t start = bufferStart();
  // The rest of the page must not pass for records of the file's former use.
  const std::size_t padding = (kPageBytes - position_ % kPageBytes) % kPageBytes;
  std::memset(buffer_ + (position_ - start), 0, padding);
  const iovec part{buffer_, position_ - start + padding};
  const auto write = [&] { return pwritev2(file_.get(), &part, 1, static_cast<off_t>(start % segmentBytes_), RWF_DSYNC); };
  ssize_t count = write();
  // The device has larger blocks.
  if (count < 0 && errno == EINVAL && fcntl(file_.get(), F_SETFL, 0) == 0) {
    count = write();
  }
  if (count != static_cast<ssize_t>(part.iov_len)) {
    return count < 0 ? errno : ENOSPC;
  }
  durable_ = position_;
  std::memmove(buffer_, buffer_ + (bufferStart() - start), position_ - bufferStart());
  return 0;
}

} // namespace stellwerk
