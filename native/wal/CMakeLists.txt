# node-gyp builds addon.cc (bindings.gyp).
add_library(wal STATIC pump.cc segment_writer.cc)
