# Starts containers. This library does not use Node-API; node-gyp builds addon.cc from the same sources (bindings.gyp).
add_library(container_core STATIC
  bridge.cc capabilities.cc cgroup.cc channel.cc child.cc clone.cc descriptors.cc ending.cc fill.cc first_process.cc folder.cc guest.cc identity.cc
  image_root.cc init.cc own_sys.cc layers.cc limits.cc listening.cc mount_point.cc mounts.cc namespaces.cc netlink.cc network.cc overlay.cc packet_filter.cc path.cc replace.cc seccomp.cc sockets.cc
  spawn.cc special.cc spec_words.cc start.cc test_network.cc tree.cc)
target_compile_options(container_core PRIVATE -fno-rtti)

if(STELLWERK_TESTS)
  add_unit_tests(container_core)
endif()
