#include "knot/secrets.hpp"

#include "base/fd.hpp"
#include "container/spec_words.hpp"

#include <algorithm>
#include <fcntl.h>
#include <string_view>
#include <sys/stat.h>

namespace stellwerk::knot {
namespace {

constexpr const char* kSecretsStep = "read secrets";

std::string fromHex(std::string_view digits) {
  std::string bytes(digits.size() / 2, '\0');
  for (std::size_t index = 0; index < bytes.size(); index++) {
    unsigned char byte = 0;
    std::from_chars(digits.data() + 2 * index, digits.data() + 2 * index + 2, byte, 16);
    bytes[index] = static_cast<char>(byte);
  }
  return bytes;
}

const std::string* secretOf(const std::vector<std::pair<std::string, std::string>>& pairs, const std::string& key) {
  const auto found = std::find_if(pairs.begin(), pairs.end(), [&](const auto& pair) { return pair.first == key; });
  return found == pairs.end() ? nullptr : &found->second;
}

void wipeText(std::string& text) noexcept { explicit_bzero(text.data(), text.size()); }

} // namespace

Secrets decodeSecrets(std::string_view text) {
  Secrets secrets;
  // Growing a list would leave copies of short texts in freed memory.
  const auto most = static_cast<std::size_t>(std::count(text.begin(), text.end(), '\0')) + 1;
  secrets.env.reserve(most);
  secrets.words.reserve(most);
  secrets.files.reserve(most);
  WordReader reader(text);
  while (const auto key = reader.key()) {
    if (*key == "=word") {
      const std::string_view word = reader.word();
      secrets.words.emplace_back(word, reader.word());
    } else if (*key == "=file") {
      const std::string_view path = reader.word();
      secrets.files.emplace_back(path, fromHex(reader.word()));
    } else if (!key->empty()) {
      secrets.env.emplace_back(*key);
    }
  }
  return secrets;
}

Result<Secrets> takeSecrets(const std::string& path) {
  const Fd file(open(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
  struct stat status;
  if (!file || fstat(file.get(), &status) != 0) {
    return Failure::of(kSecretsStep, "open", path.c_str());
  }
  std::string text(static_cast<std::size_t>(status.st_size), '\0');
  if (pread(file.get(), text.data(), text.size(), 0) != status.st_size) {
    return Failure::of(kSecretsStep, "read", path.c_str());
  }
  const std::string nothing(text.size(), '\0');
  if (pwrite(file.get(), nothing.data(), nothing.size(), 0) < 0 || unlink(path.c_str()) != 0) {
    return Failure::of(kSecretsStep, "unlink", path.c_str());
  }
  Secrets secrets = decodeSecrets(text);
  wipeText(text);
  return secrets;
}

void applySecrets(const Secrets& secrets, Spec& spec) {
  spec.env.insert(spec.env.end(), secrets.env.begin(), secrets.env.end());
  for (std::size_t index = 1; index < spec.argv.size(); index++) {
    if (const std::string* text = secretOf(secrets.words, spec.argv[index])) {
      spec.argv[index] = *text;
    }
  }
  for (Mount& mount : spec.mounts) {
    const std::string* content = mount.kind == Mount::Kind::secret ? secretOf(secrets.files, mount.target) : nullptr;
    if (content != nullptr) {
      mount.text = *content;
    }
  }
}

void wipe(Secrets& secrets, Spec& spec) noexcept {
  for (std::size_t index = 0; index < secrets.env.size(); index++) {
    wipeText(secrets.env[index]);
    wipeText(spec.env[spec.env.size() - 1 - index]);
  }
  for (std::size_t index = 1; index < spec.argv.size() && !secrets.words.empty(); index++) {
    wipeText(spec.argv[index]);
  }
  for (Mount& mount : spec.mounts) {
    if (mount.kind == Mount::Kind::secret && mount.text) {
      wipeText(*mount.text);
    }
  }
  for (auto* pairs : {&secrets.words, &secrets.files}) {
    for (auto& pair : *pairs) {
      wipeText(pair.second);
    }
  }
}

} // namespace stellwerk::knot
