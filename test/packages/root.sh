#!/bin/sh
# root.sh SUITE KIND: prints the folder of a Debian root in .stellwerk/roots. KIND is `server`, which has systemd,
# `firewalls`, a server with inactive ufw, firewalld and Docker, `docker`, a server on which Docker runs, or `minimal`. The
# first call creates the root, which takes a minute; other calls wait for it. Tests must not change it.
set -eu
suite=$1 kind=$2 added='' inactive=''
roots=$(cd "$(dirname "$0")/../.." && pwd)/.stellwerk/roots
case $kind in
  server)
    root=$roots/$suite proof=usr/bin/wireguard-go
    # Packages of a typical server, and those that the tests need.
    set -- --include=systemd-sysv,dbus,sudo,curl,ca-certificates,iproute2,procps,busybox-static,nginx,openssh-server,rpm,wireguard-tools,wireguard-go
    ;;
  firewalls)
    root=$roots/$suite-firewalls proof=usr/sbin/ufw
    added='ufw firewalld docker.io nftables wireguard-tools wireguard-go' inactive='firewalld docker.service docker.socket containerd'
    ;;
  docker) root=$roots/$suite-docker proof=usr/bin/docker added='docker.io docker-cli iptables' ;;
  minimal)
    root=$roots/$suite-minimal proof=usr/bin/dpkg
    set --
    ;;
  *) echo "root.sh: the kind must be server, firewalls, docker or minimal, not $kind" >&2; exit 2 ;;
esac

mkdir -p "$roots"
exec 9> "$root.lock"
flock 9
if [ ! -e "$root/$proof" ] && [ -n "$added" ]; then
  rm -rf "$root.new"
  cp -a "$("$0" "$suite" server)" "$root.new"
  cp /etc/resolv.conf /etc/hosts "$root.new/etc"
  mkdir -p "$root.new/var/cache/apt/archives/partial"
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root.new/usr/sbin/policy-rc.d"
  if ! DEBIAN_FRONTEND=noninteractive chroot "$root.new" sh -ec 'apt-get update
    apt-get install -y --no-install-recommends $1
    apt-get clean
    [ -z "$2" ] || systemctl disable $2' sh "$added" "$inactive" > "$root.log" 2>&1; then
    echo "apt-get in $suite: $(tail -n 1 "$root.log") (see $root.log)" >&2
    exit 1
  fi
  rm "$root.new/etc/hosts" "$root.new/usr/sbin/policy-rc.d"
  mv "$root.new" "$root"
elif [ ! -e "$root/$proof" ]; then
  rm -rf "$root.new"
  # In a mount namespace, so that an interrupted debootstrap leaves no /proc mounted in the folder.
  if ! unshare --mount debootstrap --variant=minbase "$@" "$suite" "$root.new" > "$root.log" 2>&1; then
    echo "debootstrap $suite: $(tail -n 1 "$root.log") (see $root.log)" >&2
    exit 1
  fi
  rm -rf "$root.new/var/cache/apt/archives"
  # Only the tests of apps start these servers.
  for unit in nginx ssh; do rm -f "$root.new/etc/systemd/system/multi-user.target.wants/$unit.service"; done
  rm -rf "$root"
  mv "$root.new" "$root"
fi
echo "$root"
