# The scanner library. It does not use Node-API; node-gyp builds addon/ from the same sources (bindings.gyp).
file(GLOB_RECURSE scanner_sources CONFIGURE_DEPENDS *.cc)
list(FILTER scanner_sources EXCLUDE REGEX "/scanner/(addon|fuzz|test)/[^/]*$")
add_library(scanner_core STATIC ${scanner_sources})
target_link_libraries(scanner_core history)

if(STELLWERK_TESTS)
  add_unit_tests(scanner_core)
endif()

# Only the parsers: clang before 16 cannot compile lambdas that capture structured bindings, which other sources have.
if(STELLWERK_FUZZ)
  add_library(scanner_parsers STATIC cgroups/mounts.cc processes/labels_json.cc processes/meta.cc processes/files.cc)
  add_fuzzers(scanner_parsers)
endif()
