#!/bin/sh
# Process 1 of the User Mode Linux that `record-machine.mjs --uml` starts. Its root is this host's own (hostfs).
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t cgroup2 cgroup /sys/fs/cgroup
for controller in cpu memory io pids; do
  echo "+$controller" > /sys/fs/cgroup/cgroup.subtree_control
done
ip link set lo up
"$RECORD_NODE" "$RECORD_ROOT/scripts/record-machine.mjs" "$RECORD_TO"
halt -f -p
