#!/bin/sh
# Process 1 of a User Mode Linux that uses this host's root (hostfs). All writes go to its own file systems. Runs the
# limit tests on cgroup v2 and prints the result.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/tmp
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs tmpfs /run
# The checkout may be in /tmp, which the next mounts hide.
mkdir /run/checkout
mount --bind "$STELLWERK_ROOT" /run/checkout
mount -t tmpfs tmpfs /tmp
mkdir -p "$STELLWERK_ROOT"
mountpoint -q "$STELLWERK_ROOT" || [ -e "$STELLWERK_ROOT/package.json" ] || mount --bind /run/checkout "$STELLWERK_ROOT"
mount -t devtmpfs dev /dev
mkdir -p /dev/pts /dev/shm
mount -t tmpfs shm /dev/shm
mount -t cgroup2 cgroup /sys/fs/cgroup
ip link set lo up
cd "$STELLWERK_ROOT" || halt -f -p
echo "GUEST STARTED"
"$STELLWERK_NODE_PROGRAM" node_modules/vitest/vitest.mjs run --no-color \
  --config test/system/lithos/cgroup2/vitest.config.mjs --configLoader native
echo "GUEST ENDED WITH $?"
halt -f -p
