#!/bin/sh
# scripts/install-gcc.sh [PREFIX]: installs GCC 16 from conda-forge as gcc and g++ in PREFIX/bin (default /usr/local). Needs micromamba.
set -eu
prefix=${1:-/usr/local}
folder=$prefix/lib/gcc-16
machine=$(uname -m)
case $machine in x86_64) platform=linux-64 ;; *) platform=linux-$machine ;; esac

micromamba create --yes --quiet --prefix "$folder" --override-channels --channel conda-forge "gxx_impl_$platform=16"
# These specs would write the folder of the compiler into each program as its RPATH, and so into the packages.
rm "$folder"/lib/gcc/*/*/specs
mkdir -p "$prefix/bin"
for name in gcc g++; do
  # The C library is that of the system, which therefore decides on which hosts the result runs.
  printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$folder/bin/$machine-conda-linux-gnu-$name" > "$prefix/bin/$name"
  chmod +x "$prefix/bin/$name"
done
ln -sf gcc "$prefix/bin/cc"
ln -sf g++ "$prefix/bin/c++"
# Programs of the tests link its libraries dynamically.
if [ "$prefix" = /usr/local ]; then echo "$folder/lib" > /etc/ld.so.conf.d/gcc-16.conf && ldconfig; fi
