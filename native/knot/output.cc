#include "knot/output.hpp"

#include "base/clock.hpp"
#include "container/kernel.hpp"
#include "knot/log.hpp"
#include "knot/rotation.hpp"

#include <algorithm>
#include <cstring>
#include <ctime>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

namespace stellwerk::knot {
namespace {

constexpr const char* kOutputStep = "open output";
constexpr int kAppend = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK;
constexpr mode_t kMode = 0640;

// Sets the ids that the file system checks (setfsuid(2)) for its lifetime, so that our capabilities do not apply.
class AsOwner {
public:
  explicit AsOwner(OutputOwner owner) noexcept {
    if (geteuid() == 0) {
      setfsgid(owner.gid);
      setfsuid(owner.uid);
    }
  }
  ~AsOwner() {
    if (geteuid() == 0) {
      setfsuid(0);
      setfsgid(getegid());
    }
  }
  AsOwner(const AsOwner&) = delete;
  AsOwner& operator=(const AsOwner&) = delete;
};

void writeAll(int fd, std::string_view text) noexcept {
  while (!text.empty()) {
    const ssize_t written = write(fd, text.data(), text.size());
    if (written <= 0) {
      return; // a full disk loses output, but must not stop the program
    }
    text.remove_prefix(static_cast<std::size_t>(written));
  }
}

} // namespace

Result<Fd> Output::makePipe(OutputOwner owner) noexcept {
  owner_ = owner;
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) {
    return Failure::of(kOutputStep, "pipe2");
  }
  pipe_.reset(ends[0]);
  Fd writing(ends[1]);
  fcntl(pipe_.get(), F_SETFL, O_NONBLOCK);
  // Programs may open it again as /dev/stdout. Without root, the program runs as this user and may open it anyway.
  if (geteuid() == 0 && fchown(writing.get(), owner.uid, owner.gid) != 0) {
    return Failure::of(kOutputStep, "fchown", "pipe");
  }
  return writing;
}

Result<Done> Output::openFile() noexcept {
  if (plan_.file.empty()) {
    return Done{};
  }
  Fd file(open(plan_.file.c_str(), kAppend | O_NOFOLLOW, kMode));
  if (!file) {
    return Failure::of(kOutputStep, "open", plan_.file.c_str());
  }
  file_ = std::move(file);
  return Done{};
}

Result<Done> Output::openInside(Fd root) noexcept {
  root_ = std::move(root);
  const kernel::OpenHow how = {.flags = kAppend,
                               .mode = kMode,
                               .resolve = kernel::kResolveInRoot | kernel::kResolveNoMagicLinks};
  const AsOwner owner(owner_);
  Fd file(kernel::openat2(root_.get(), plan_.insideFile.c_str(), how));
  if (!file) {
    return Failure::of(kOutputStep, "openat2", plan_.insideFile.c_str());
  }
  file_ = std::move(file);
  return Done{};
}

Fd Output::insideFolder() const noexcept {
  if (!root_) {
    return Fd();
  }
  const std::string folder = plan_.insideFile.substr(0, plan_.insideFile.rfind('/') + 1);
  const kernel::OpenHow how = {.flags = O_PATH | O_CLOEXEC,
                               .resolve = kernel::kResolveInRoot | kernel::kResolveNoMagicLinks};
  return Fd(kernel::openat2(root_.get(), folder.c_str(), how));
}

bool Output::take() noexcept {
  char block[8192];
  const ssize_t got = read(pipe_.get(), block, sizeof block);
  if (got <= 0) {
    return got < 0 && (errno == EAGAIN || errno == EINTR);
  }
  remember({block, static_cast<std::size_t>(got)});
  append({block, static_cast<std::size_t>(got)});
  return true;
}

void Output::drain() noexcept {
  // Reads at most what a pipe can hold, because another process may still have the writing end and never stop writing.
  for (int rounds = 0; pipe_ && rounds < 128; rounds++) {
    char block[8192];
    const ssize_t got = read(pipe_.get(), block, sizeof block);
    if (got <= 0) {
      return;
    }
    remember({block, static_cast<std::size_t>(got)});
    append({block, static_cast<std::size_t>(got)});
  }
}

void Output::remember(std::string_view text) noexcept {
  text = text.substr(text.size() - std::min(text.size(), tail_.size()));
  const std::size_t kept = std::min(tailBytes_, tail_.size() - text.size());
  memmove(tail_.data(), tail_.data() + tailBytes_ - kept, kept);
  memcpy(tail_.data() + kept, text.data(), text.size());
  tailBytes_ = kept + text.size();
}

void Output::append(std::string_view text) noexcept {
  instance_.append(text);
  store(text);
}

void Output::mark(const std::string& text) noexcept {
  const std::string line = "----- " + text + " -----\n";
  instance_.endLine();
  instance_.append(line);
  const TimeText time = timeText(static_cast<long long>(clockMs(CLOCK_REALTIME)));
  store((midLine_ ? "\n" : "") + std::string(time.text) + ": " + line);
}

void Output::store(std::string_view text) noexcept {
  midLine_ = !text.ends_with('\n');
  if (plan_.copyToOwn) {
    writeAll(STDOUT_FILENO, text);
  }
  if (plan_.insideFile.empty() && !plan_.file.empty()) {
    if (!file_ || wasReplaced(file_.get(), plan_.file)) {
      reopen();
    }
    if (plan_.mostBytes > 0) {
      rotate();
    }
  }
  if (file_) {
    writeAll(file_.get(), text);
  }
}

void Output::reopen() noexcept {
  // Keeps the old file if the new one cannot be opened.
  if (!plan_.insideFile.empty()) {
    if (root_) {
      (void)openInside(std::move(root_));
    }
    return;
  }
  (void)openFile();
}

// Several knots may write to one file. The one that gets the lock and still finds the file in place renames it; the
// others open the new one.
void Output::rotate() noexcept {
  struct stat status;
  if (!file_ || fstat(file_.get(), &status) != 0 || !S_ISREG(status.st_mode) ||
      static_cast<std::uint64_t>(status.st_size) < plan_.mostBytes) {
    return;
  }
  if (flock(file_.get(), LOCK_EX) != 0) {
    return;
  }
  if (!wasReplaced(file_.get(), plan_.file)) {
    moveAside(plan_.file, plan_.files);
  }
  reopen();
}

} // namespace stellwerk::knot
