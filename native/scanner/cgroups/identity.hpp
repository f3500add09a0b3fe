// Derives from a cgroup's path its name in metrics, and its container and container runtime.
#pragma once

#include "scanner/series_table.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace stellwerk {

struct CgroupIdentity {
  std::string name;      // see name.hpp; never empty
  std::string container; // the first 12 digits of the container id, as docker shows it; empty: none
  std::string runtime;   // docker, containerd, cri-o, podman, systemd-nspawn, lxc, lithos; empty: not known

  bool operator==(const CgroupIdentity&) const = default;

  void appendTo(std::vector<Label>& labels) const {
    labels.emplace_back("cgroup", name);
    if (!container.empty()) {
      labels.emplace_back("container", container);
    }
    if (!runtime.empty()) {
      labels.emplace_back("runtime", runtime);
    }
  }
};

// `path` is relative to the root of the hierarchy. The name is empty for the root, for skipped groups and for groups
// outside.
CgroupIdentity cgroupIdentity(std::string_view path);

} // namespace stellwerk
