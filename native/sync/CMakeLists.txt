# node-gyp builds addon.cc and read_only.cc (bindings.gyp).
add_library(sync STATIC digests.cc entries.cc index_table.cc listing.cc new_files.cc spans.cc unchanged.cc)
target_link_libraries(sync PUBLIC hash)

if(STELLWERK_TESTS)
  add_unit_tests(sync)
endif()
