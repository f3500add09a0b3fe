#!/bin/sh
# boot.sh ROOT WORK NAME [unified]: boots /sbin/init of the folder ROOT as a separate machine, with all namespaces, a
# network with only lo, and cgroups below those of this process. Writes go to WORK/upper, so ROOT is not changed.
# WORK/pid has the pid of its init. SIGTERM to this script kills the machine and removes the cgroups.
# BOOT_HOSTNAME replaces NAME as the hostname. The folder BOOT_DISK keeps the data of Stellwerk and Docker.
set -eu
root=$1 work=$2 name=$3 hierarchy=${4:-all}

# Prints the folder of each hierarchy and this process's cgroup in it.
hierarchies() {
  while IFS=: read -r _ controllers path; do
    controllers=${controllers#name=}
    folder=/sys/fs/cgroup/${controllers:-unified}
    [ -d "$folder" ] || folder=/sys/fs/cgroup
    echo "$folder $path"
  done < /proc/self/cgroup
}

case ${BOOT_STAGE:-power} in
  power)
    mkdir -p "$work/upper" "$work/work" "$work/root"
    export BOOT_STAGE=cgroups
    unshare --mount --propagation private --pid --fork --kill-child=KILL --net --uts --ipc "$0" "$@" &
    machine=$!
    trap 'kill -KILL "$machine"' TERM INT HUP
    until pgrep -P "$machine" > "$work/pid.new" || ! kill -0 "$machine" 2> /dev/null; do sleep 0.01; done
    mv "$work/pid.new" "$work/pid"
    wait "$machine" || true
    # Wait again, because a trap interrupts the first wait.
    wait "$machine" || true
    while kill -0 "$(cat "$work/pid")" 2> /dev/null; do sleep 0.01; done
    for try in 1 2 3 4 5 6 7 8 9 10; do
      left=0
      hierarchies > "$work/hierarchies"
      while read -r folder path; do
        [ ! -d "$folder$path/$name" ] || find "$folder$path/$name" -depth -type d -exec rmdir {} + 2> /dev/null || left=1
      done < "$work/hierarchies"
      [ "$left" = 1 ] || exit 0
      sleep "0.$try"
    done
    echo "boot.sh: cgroups of $name are left" >&2
    exit 1
    ;;
  cgroups)
    # systemd expects to be at the root of every hierarchy. A cgroup namespace provides that view.
    hierarchies > "$work/hierarchies"
    while read -r folder path; do
      mkdir -p "$folder$path/$name"
      # A new v1 cpuset is empty and accepts no process.
      for file in cpuset.cpus cpuset.mems; do
        [ ! -f "$folder$path/$file" ] || cat "$folder$path/$file" > "$folder$path/$name/$file"
      done
      echo 0 > "$folder$path/$name/cgroup.procs"
    done < "$work/hierarchies"
    export BOOT_STAGE=inside
    exec unshare --cgroup "$0" "$@"
    ;;
esac

top=$work/root
# The files do not outlive the machine. `volatile` (Linux 5.10) omits each fsync, and the sync of the host's whole disk
# at the end.
layers=lowerdir=$root,upperdir=$work/upper,workdir=$work/work
mount -t overlay -o "$layers,volatile" machine "$top" 2> /dev/null || mount -t overlay -o "$layers" machine "$top"
mount -t proc proc "$top/proc"
mount -t sysfs -o ro,nosuid,nodev,noexec sysfs "$top/sys"
mount -t tmpfs -o mode=755,nosuid,nodev tmpfs "$top/run"
mount -t tmpfs -o mode=1777,nosuid,nodev tmpfs "$top/tmp"
mount -t tmpfs -o mode=755,nosuid tmpfs "$top/dev"
for device in null zero full random urandom tty; do
  touch "$top/dev/$device"
  mount --bind "/dev/$device" "$top/dev/$device"
done
# Overlayfs can hold neither the writable layer of a container nor the file of a pool.
for folder in stellwerk docker containerd; do
  mkdir -p "$BOOT_DISK/$folder" "$top/var/lib/$folder"
  mount --bind "$BOOT_DISK/$folder" "$top/var/lib/$folder"
done
mkdir "$top/dev/pts" "$top/dev/shm" "$top/dev/net"
mknod -m 666 "$top/dev/net/tun" c 10 200
# Loop devices have no namespace, so the pool may get any number. A tmpfs does not show devices that are added later.
mknod -m 600 "$top/dev/loop-control" c 10 237
python3 -IS -c 'import os, stat, sys
for n in range(128): os.mknod(f"{sys.argv[1]}/loop{n}", stat.S_IFBLK | 0o600, os.makedev(7, n))' "$top/dev"
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts "$top/dev/pts"
mount -t tmpfs -o mode=1777,nosuid,nodev tmpfs "$top/dev/shm"
ln -s pts/ptmx "$top/dev/ptmx"
for link in fd:/proc/self/fd stdin:/proc/self/fd/0 stdout:/proc/self/fd/1 stderr:/proc/self/fd/2; do
  ln -s "${link#*:}" "$top/dev/${link%%:*}"
done
if [ "$hierarchy" = unified ] || [ ! -d /sys/fs/cgroup/unified ]; then
  mount -t cgroup2 cgroup2 "$top/sys/fs/cgroup"
else
  mount -t tmpfs -o mode=755 tmpfs "$top/sys/fs/cgroup"
  while IFS=: read -r _ controllers _; do
    folder=${controllers#name=}
    folder=$top/sys/fs/cgroup/${folder:-unified}
    mkdir "$folder"
    if [ -z "$controllers" ]; then mount -t cgroup2 cgroup2 "$folder"
    else mount -t cgroup -o "$controllers" cgroup "$folder"; fi
  done < /proc/self/cgroup
fi
ip link set lo up
echo "${BOOT_HOSTNAME:-$name}" > "$top/etc/hostname"
# mmdebstrap leaves that to the installer.
[ -e "$top/etc/hosts" ] || printf "127.0.0.1 localhost\n127.0.1.1 %s\n::1 localhost\n" "$name" > "$top/etc/hosts"
mkdir -p "$top/old"
cd "$top"
pivot_root . old
umount -l /old
# systemd does this only outside containers. Without it, running services would not see a new pool.
mount --make-rshared /
exec env -i container=stellwerk-test PATH=/usr/sbin:/usr/bin:/sbin:/bin /sbin/init < /dev/null
