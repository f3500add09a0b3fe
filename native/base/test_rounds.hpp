#pragma once

#include <cstdlib>

namespace stellwerk {

// The number of rounds of a randomized test. `npm run test:long` plays ten times as many.
inline int testRounds(int usual) { return std::getenv("STELLWERK_THOROUGH") != nullptr ? 10 * usual : usual; }

} // namespace stellwerk
