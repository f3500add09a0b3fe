// Namespaces without a process, which several containers join (Spec::join). They exist as long as a process is in them
// or a descriptor of them is open.
#pragma once

#include "base/failure.hpp"
#include "base/fd.hpp"
#include "container/spec.hpp"

namespace stellwerk {

struct KeptNamespaces {
  Fd user;
  Fd net;
  Fd uts;
};

// Creates the user, net and uts namespaces that spec.namespaces selects, within spec.join. Uses only the id maps and
// the host name of the spec. `lo` is up.
Result<KeptNamespaces> makeNamespaces(const Spec& spec);

// Opens the network namespace of a process and the user namespace that owns it (ioctl_ns(2)). Also opens the uts
// namespace if it has the same owner.
Result<KeptNamespaces> openNamespaces(pid_t pid);

} // namespace stellwerk
