// Detects kernel features by trying them.
#pragma once

#include <string>
#include <vector>

namespace stellwerk {

struct Feature {
  std::string name;
  bool available = false;
  std::string detail; // what uses the feature; if it is missing, also the reason and the consequence
};

std::vector<Feature> probeFeatures();

} // namespace stellwerk
