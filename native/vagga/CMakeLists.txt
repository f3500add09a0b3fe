# The fast path of `vagga COMMAND`. Linked statically for a fast start.
add_library(vagga_core STATIC accounts.cc caller.cc environment.cc job.cc plan.cc plan_file.cc proof.cc)
target_compile_options(vagga_core PRIVATE -fno-rtti)
target_link_libraries(vagga_core PUBLIC container_core)

add_executable(vagga main.cc)
target_compile_options(vagga PRIVATE -fno-rtti)
target_link_libraries(vagga vagga_core)
set_target_properties(vagga PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
if(NOT STELLWERK_SANITIZE)
  target_link_options(vagga PRIVATE -static -Wl,--gc-sections)
endif()

if(STELLWERK_TESTS)
  add_unit_tests(vagga_core)
endif()
add_fuzzers(vagga_core)
