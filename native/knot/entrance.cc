#include "knot/entrance.hpp"

#include "knot/present_cgroups.hpp"
#include "knot/read_file.hpp"
#include "knot/status.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>

namespace stellwerk::knot {
namespace {

constexpr const char* kEnterStep = "enter container";

std::string procPath(pid_t pid, const char* rest) { return "/proc/" + std::to_string(pid) + "/" + rest; }

// A knot has a single child, the init of its container.
pid_t initOf(pid_t knot) {
  const std::string number = std::to_string(knot);
  const Fd file(open(procPath(knot, ("task/" + number + "/children").c_str()).c_str(), O_RDONLY | O_CLOEXEC));
  char text[32] = {};
  return file && read(file.get(), text, sizeof text - 1) > 0 ? static_cast<pid_t>(strtol(text, nullptr, 10)) : -1;
}

// Only root may inspect the init. An ordinary user may inspect only its child, the program.
pid_t inspectable(pid_t init) { return geteuid() == 0 ? init : initOf(init); }

} // namespace

Joined Entrance::join() const noexcept {
  return {.user = user.get(),
          .net = net.get(),
          .uts = uts.get(),
          .ipc = ipc.get(),
          .cgroup = cgroup.get(),
          .pid = pid.get(),
          .mount = mount.get(),
          .root = root.get()};
}

Result<Entrance> openEntrance(const KnotIdentity& knot, const Spec& container) {
  const Namespaces& namespaces = container.namespaces;
  const pid_t init = initOf(knot.pid);
  const pid_t inside = init > 0 ? inspectable(init) : -1;
  // The other namespaces and the root are those of the init, because the program may have changed its own.
  const pid_t first = container.firstProcess && init > 0 ? initOf(init) : inside;
  if (inside <= 0 || first <= 0) {
    return Failure::of(kEnterStep, "", "it does not run", ESRCH);
  }
  Entrance entrance;
  const struct {
    bool own;
    const char* name;
    Fd& fd;
  } table[] = {{namespaces.user, "ns/user", entrance.user}, {namespaces.net, "ns/net", entrance.net},
               {namespaces.uts, "ns/uts", entrance.uts},    {namespaces.ipc, "ns/ipc", entrance.ipc},
               {namespaces.pid, "ns/pid", entrance.pid},    {namespaces.cgroup, "ns/cgroup", entrance.cgroup},
               {namespaces.mount, "ns/mnt", entrance.mount}};
  for (const auto& each : table) {
    if (!each.own) {
      continue;
    }
    each.fd.reset(open(procPath(&each.fd == &entrance.pid ? first : inside, each.name).c_str(), O_RDONLY | O_CLOEXEC));
    if (!each.fd) {
      return Failure::of(kEnterStep, "open", each.name);
    }
  }
  entrance.root.reset(open(procPath(inside, "root").c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!entrance.root) {
    return Failure::of(kEnterStep, "open", "root");
  }
  // With cgroup v1, systemd moves the processes and removes their cgroup when another unit begins or ends to use a controller.
  std::string mountinfo;
  std::string memberships;
  const bool isKnown = readFile("/proc/self/mountinfo", mountinfo) && readFile(procPath(init, "cgroup").c_str(), memberships);
  entrance.cgroupFolders = isKnown ? presentCgroups(container.cgroups, mountinfo, memberships) : container.cgroups;
  // The opened descriptors belong to this container only if the knot and its child are unchanged.
  if (startTimeOf(knot.pid) != knot.startTime || initOf(knot.pid) != init || inspectable(init) != inside ||
      (container.firstProcess && initOf(init) != first)) {
    return Failure::of(kEnterStep, "", "it has just ended", ESRCH);
  }
  return entrance;
}

Spec insideOf(const Spec& container, const Entrance& entrance) {
  Spec spec;
  spec.cwd = container.cwd;
  spec.join = entrance.join();
  spec.uid = container.uid;
  spec.gid = container.gid;
  spec.supplementaryGroups = container.supplementaryGroups;
  spec.limits = container.limits;
  spec.oomScoreAdjust = container.oomScoreAdjust;
  spec.keepCapabilities = container.keepCapabilities;
  spec.rootCapabilities = container.rootCapabilities;
  spec.noNewPrivileges = container.noNewPrivileges;
  spec.seccomp = container.seccomp;
  spec.allowedCalls = container.allowedCalls;
  spec.cgroups = entrance.cgroupFolders;
  spec.dieWithStarter = true;
  spec.ownSession = true;
  // The sockets that these variables describe belong to the container's program.
  std::copy_if(container.env.begin(), container.env.end(), std::back_inserter(spec.env),
               [](const std::string& variable) { return !variable.starts_with("LISTEN_"); });
  return spec;
}

std::vector<std::string> candidates(const std::string& name, const std::vector<std::string>& env) {
  if (name.find('/') != std::string::npos) {
    return {name};
  }
  std::string_view path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  for (const std::string& variable : env) {
    if (variable.starts_with("PATH=")) {
      path = std::string_view(variable).substr(5);
    }
  }
  std::vector<std::string> found;
  for (std::size_t begin = 0; begin <= path.size();) {
    const std::size_t end = std::min(path.find(':', begin), path.size());
    // An empty folder means the working folder.
    found.push_back((begin == end ? "." : std::string(path.substr(begin, end - begin))) + "/" + name);
    begin = end + 1;
  }
  return found;
}

} // namespace stellwerk::knot
