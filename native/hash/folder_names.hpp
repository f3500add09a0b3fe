// Lists folders: names in byte order, with their types.
#pragma once

#include "base/failure.hpp"

#include <string>
#include <vector>

namespace stellwerk {

// Returns, for each folder in turn, its entries: the type (d folder, f file, l symbolic link, o other), the name and
// NUL. One more NUL ends the folder. Fails with EILSEQ if a name is not valid UTF-8. `folders` are relative to `below`
// in `root`; "." is that folder itself.
Result<std::string> listFolders(const std::string& root, const std::string& below,
                                const std::vector<std::string>& folders, unsigned threads);

bool isUtf8(std::string_view text) noexcept;

} // namespace stellwerk
