# Hashes project files. This library does not use Node-API; node-gyp builds addon.cc from the same sources
# (bindings.gyp).
find_package(Threads REQUIRED)
add_library(hash STATIC beneath.cc blake2b.cc blake2b_simd.cc file_list.cc fill.cc folder_names.cc jobs.cc read_ahead.cc)
target_compile_options(hash PRIVATE -fno-rtti)
target_link_libraries(hash PUBLIC Threads::Threads)

if(STELLWERK_TESTS)
  add_unit_tests(hash)
endif()
