// Keeps the host's AppArmor profiles away from the programs of containers.
#pragma once

namespace stellwerk {

// AppArmor attaches a profile by the path of a program, and uses the path within a container. This moves the calling
// thread to a policy namespace without profiles, which its children inherit.
//
// It changes nothing without AppArmor, without the right to manage policy, or if the caller has a profile already. Call
// it before entering a user namespace: with kernel.apparmor_restrict_unprivileged_unconfined, a caller that lacks
// CAP_MAC_OVERRIDE on the host stays in both policy namespaces. Async-signal-safe.
void leaveHostProfiles() noexcept;

} // namespace stellwerk
