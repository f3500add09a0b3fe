# The program `vagga` within a !BridgeCommand. Linked statically, because the container may have any C library or none.
add_executable(vagga-network main.cc)
target_compile_options(vagga-network PRIVATE -fno-rtti)
set_target_properties(vagga-network PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
if(NOT STELLWERK_SANITIZE)
  target_link_options(vagga-network PRIVATE -static -Wl,--gc-sections)
endif()
