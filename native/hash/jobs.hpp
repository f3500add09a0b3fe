// Splits a list of files into jobs of about equal size: many small files, or a part of a large one.
#pragma once

#include "hash/file_list.hpp"

#include <vector>

namespace stellwerk {

struct Job {
  std::size_t first = 0; // first entry of the job
  std::size_t count = 0; // number of whole entries; or 1 with a part of its content
  std::uint64_t offset = 0;
  std::uint64_t length = 0; // bytes of content in this job
  std::size_t room = 0;     // most bytes that the job can produce
  bool ends = true;         // the job includes the end of its entry's content
};

// The approximate number of bytes that a thread reads at a time. It fits into a core's cache and is large enough that
// the cost of handing over a job does not matter.
inline constexpr std::size_t kJobBytes = 256 * 1024;

std::vector<Job> cutIntoJobs(const FileList& list);

} // namespace stellwerk
