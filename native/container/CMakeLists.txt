# Starts containers. This library does not use Node-API; node-gyp builds addon/ from the same sources (bindings.gyp).
file(GLOB_RECURSE container_sources CONFIGURE_DEPENDS *.cc)
list(FILTER container_sources EXCLUDE REGEX "/container/(addon|test)/[^/]*$")
add_library(container_core STATIC ${container_sources})
target_compile_options(container_core PRIVATE -fno-rtti)

if(STELLWERK_TESTS)
  add_unit_tests(container_core)
endif()
