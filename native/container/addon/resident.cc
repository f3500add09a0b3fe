#include "container/addon/resident.hpp"

#include "base/fd.hpp"
#include "container/addon/arguments.hpp"
#include "container/addon/tree.hpp"

#include <fcntl.h>
#include <link.h>
#include <malloc.h>
#include <memory>
#include <optional>
#include <span>
#include <sys/mman.h>
#include <sys/stat.h>

namespace stellwerk {
namespace {

int lockSegments(dl_phdr_info* object, std::size_t, void* failure) {
  for (const auto& segment : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) {
      continue;
    }
    if (mlock2(reinterpret_cast<void*>(object->dlpi_addr + segment.p_vaddr), segment.p_filesz, MLOCK_ONFAULT) != 0) {
      *static_cast<std::optional<Failure>*>(failure) = Failure::of("lock code", "mlock2", object->dlpi_name);
      return 1;
    }
  }
  return 0;
}

Napi::Value lockOwnCode(const Napi::CallbackInfo& info) {
  std::optional<Failure> failure;
  dl_iterate_phdr(lockSegments, &failure);
  return failure ? wrapFailure(info.Env(), *failure) : Napi::Boolean::New(info.Env(), true);
}

// glibc keeps free pages in the middle of its arenas, for example those of V8's compiler.
void trimMalloc(const Napi::CallbackInfo&) {
  malloc_trim(0);
}

struct Unmap {
  std::size_t size;
  void operator()(void* address) const { munmap(address, size); }
};
using LockedFile = std::unique_ptr<void, Unmap>;

Result<LockedFile> lockFile(const char* path, std::size_t maxBytes) {
  const Fd file(open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct stat status = {};
  if (!file || fstat(file.get(), &status) != 0) {
    return Failure::of("lock file", file ? "fstat" : "open", path);
  }
  const auto size = static_cast<std::size_t>(status.st_size);
  if (!S_ISREG(status.st_mode) || size > maxBytes) {
    return Failure::of("lock file", "fstat", path, S_ISREG(status.st_mode) ? EFBIG : EINVAL);
  }
  void* address = mmap(nullptr, size, PROT_READ, MAP_SHARED, file.get(), 0);
  if (address == MAP_FAILED) {
    return Failure::of("lock file", "mmap", path);
  }
  LockedFile mapping(address, Unmap{size});
  if (mlock(address, size) != 0) {
    return Failure::of("lock file", "mlock", path);
  }
  return mapping;
}

Napi::Value lockFiles(const Napi::CallbackInfo& info) {
  if (!info[0].IsArray() || !info[1].IsNumber()) {
    return refuse(info, "lockFiles: expected paths and a number of bytes");
  }
  static std::vector<LockedFile> held;
  std::vector<LockedFile> locked;
  std::optional<Failure> failure;
  std::size_t left = info[1].As<Napi::Number>().Uint32Value();
  for (const std::string& path : stringsOf(info[0])) {
    auto file = lockFile(path.c_str(), left);
    if (!file) {
      failure = file.failure();
      continue;
    }
    left -= file.value().get_deleter().size;
    locked.push_back(std::move(file).value());
  }
  held = std::move(locked);
  return failure ? wrapFailure(info.Env(), *failure) : Napi::Boolean::New(info.Env(), true);
}

} // namespace

void exportResidentCalls(Napi::Env env, Napi::Object exports) {
  exports.Set("lockOwnCode", Napi::Function::New(env, lockOwnCode));
  exports.Set("trimMalloc", Napi::Function::New(env, trimMalloc));
  exports.Set("lockFiles", Napi::Function::New(env, lockFiles));
}

} // namespace stellwerk
