// Ends the process if an essential thread ends, so that the service manager restarts it.
#pragma once

namespace stellwerk {

// The exit code of the process in this case.
inline constexpr int kScanThreadEnded = 82;

// Applies to the calling thread until release(). If the thread ends in any way (its function returns, pthread_exit(3),
// std::terminate after an uncaught exception such as std::bad_alloc), the process prints a message to standard error
// and exits with kScanThreadEnded. A fatal signal such as SIGSEGV ends the whole process anyway.
void endProcessWithThisThread() noexcept;
void releaseProcessFromThisThread() noexcept;

} // namespace stellwerk
