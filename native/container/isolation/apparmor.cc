#include "container/isolation/apparmor.hpp"

#include "base/fd.hpp"

#include <cerrno>
#include <fcntl.h>
#include <string_view>
#include <sys/stat.h>

namespace stellwerk {
namespace {

bool hasContent(const Fd& file, std::string_view expected) noexcept {
  char text[32];
  const ssize_t length = file ? read(file.get(), text, sizeof text) : -1;
  return length >= 0 && std::string_view(text, static_cast<std::size_t>(length)) == expected;
}

Fd openLabel(int access) noexcept {
  Fd label(open("/proc/thread-self/attr/apparmor/current", access | O_CLOEXEC));
  // Kernels before 5.8 have one file for all security modules.
  return label ? std::move(label) : Fd(open("/proc/thread-self/attr/current", access | O_CLOEXEC));
}

} // namespace

void leaveHostProfiles() noexcept {
  const Fd space(open("/sys/kernel/security/apparmor/.ns_name", O_RDONLY | O_CLOEXEC));
  // A second call would create a namespace within the first.
  if (!space || hasContent(space, "stellwerk\n") || !hasContent(openLabel(O_RDONLY), "unconfined\n")) {
    return;
  }
  if (mkdir("/sys/kernel/security/apparmor/policy/namespaces/stellwerk", 0755) != 0 && errno != EEXIST) {
    return;
  }
  constexpr std::string_view request = "changeprofile :stellwerk:unconfined";
  // After a refusal, the container still runs. Only a program that has a profile on the host is affected.
  [[maybe_unused]] const ssize_t written = write(openLabel(O_WRONLY).get(), request.data(), request.size());
}

} // namespace stellwerk
