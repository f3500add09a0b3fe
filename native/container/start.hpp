// Starting a container.
#pragma once

#include "base/failure.hpp"
#include "container/spec.hpp"
#include "container/mounts/tree.hpp"

namespace stellwerk {

// Returns after the program's execve has succeeded. On failure nothing is left behind. With `dieWithStarter`, the
// container is killed when the calling thread ends (prctl(2), PR_SET_PDEATHSIG).
Result<Started> start(const Spec& spec, MountApi api = availableMountApi());

} // namespace stellwerk
