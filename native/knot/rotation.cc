#include "knot/rotation.hpp"

#include <cstdio>
#include <sys/stat.h>
#include <unistd.h>

namespace stellwerk::knot {

void moveAside(const std::string& file, unsigned count) noexcept {
  if (count == 0) {
    unlink(file.c_str());
    return;
  }
  char from[4128];
  char to[4128];
  for (unsigned number = count; number > 0; number--) {
    snprintf(to, sizeof to, "%s.%u", file.c_str(), number);
    snprintf(from, sizeof from, "%s.%u", file.c_str(), number - 1);
    rename(number == 1 ? file.c_str() : from, to);
  }
}

bool wasReplaced(int fd, const std::string& path) noexcept {
  struct stat ours;
  struct stat there;
  return fstat(fd, &ours) == 0 &&
         (stat(path.c_str(), &there) != 0 || there.st_ino != ours.st_ino || there.st_dev != ours.st_dev);
}

} // namespace stellwerk::knot
