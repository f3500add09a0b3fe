#!/bin/sh
# Process 1 of the guest. Its root is that of the host, read-only. Only /run/disk outlasts a boot.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin TMPDIR=/run/tmp
set -e
mount -n -t proc proc /proc
mount -n -t sysfs sys /sys
mount -n -t tmpfs tmpfs /run
mountpoint -q /dev || mount -t devtmpfs dev /dev
mkdir -p /dev/pts /dev/shm /run/disk /run/soak
mkdir -m 1777 /run/tmp
mount -t tmpfs shm /dev/shm
mount -t cgroup2 cgroup /sys/fs/cgroup
modules=/usr/lib/uml/modules/$(uname -r)
for name in loop veth crc-ccitt ipv6 udp_diag llc stp bridge nfnetlink; do
  busybox insmod "$modules/$(grep -o "^[^:]*/$name\.ko" "$modules/modules.dep")"
done
mount -t ext4 /dev/ubda /run/disk
# The mounts above may hide that folder of the host.
mount -t hostfs -o "ro,$STELLWERK_SOAK_DIR" host /run/soak
ip link set lo up
"$STELLWERK_NODE_PROGRAM" "$STELLWERK_GUEST" /run/soak/orders.json
