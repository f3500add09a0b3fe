#!/bin/sh
# inside.sh ROOT WORK [host]: runs the shell script on standard input as root in the folder ROOT, in new mount and pid
# namespaces. Writes go to WORK/upper and persist for the next call, so ROOT is not changed. With `host`, it uses this
# host's network, otherwise one with only lo. Background processes are killed when the script exits.
set -eu
root=$1 work=$2 network=${3:-}
if [ -z "${INSIDE:-}" ]; then
  mkdir -p "$work/upper" "$work/work" "$work/root"
  [ "$network" = host ] && net= || net=--net
  export INSIDE=1
  # shellcheck disable=SC2086
  exec unshare --mount --propagation private --pid --fork --kill-child=KILL $net "$0" "$@"
fi
top=$work/root
# `volatile`: see boot.sh. The kernel refuses another mount while the marker of the previous one exists.
rm -rf "$work/work/work/incompat"
layers=lowerdir=$root,upperdir=$work/upper,workdir=$work/work
mount -t overlay -o "$layers,volatile" inside "$top" 2> /dev/null || mount -t overlay -o "$layers" inside "$top"
mount -t proc proc "$top/proc"
mount --rbind /sys "$top/sys"
mount --rbind /dev "$top/dev"
mount -t tmpfs -o mode=755,nosuid,nodev tmpfs "$top/run"
if [ "$network" = host ]; then
  cat /etc/resolv.conf > "$top/etc/resolv.conf"
else
  ip link set lo up
fi
mkdir -p "$top/old"
cd "$top"
pivot_root . old
umount -l /old
rmdir /old
exec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 \
  DEBIAN_FRONTEND=noninteractive sh -s
