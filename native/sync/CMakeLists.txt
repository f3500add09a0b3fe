# node-gyp builds addon.cc and read_only.cc (bindings.gyp).
add_library(sync STATIC listing.cc)

if(STELLWERK_TESTS)
  add_unit_tests(sync)
endif()
