// Fuzzes the decoder of command plans (vagga/plan.hpp).
#include "vagga/plan.hpp"

extern "C" int LLVMFuzzerTestOneInput(const char* bytes, std::size_t size) {
  const auto plan = stellwerk::vagga::decodePlan({bytes, size});
  const std::string* problem = std::get_if<std::string>(&plan);
  if (problem != nullptr && problem->empty()) {
    __builtin_trap();
  }
  return 0;
}
