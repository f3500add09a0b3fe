// Converts a ContainerSpec of JavaScript to a Spec.
#pragma once

#include "container/spec.hpp"

#include <napi.h>

namespace stellwerk {

// If this returns false, a TypeError that names the field is pending.
bool readSpec(const Napi::Value& value, Spec& spec);

// Reads only the fields that makeNamespaces uses.
bool readNamespaceSpec(const Napi::Value& value, Spec& spec);

} // namespace stellwerk
