#!/bin/sh
# Installs what all packages for both architectures need, except Node.js. Run it as root on Debian 12.
set -eu
case $(dpkg --print-architecture) in
  amd64) cross=g++-aarch64-linux-gnu ;;
  *) cross=g++-x86-64-linux-gnu ;;
esac
apt-get update --quiet --quiet
DEBIAN_FRONTEND=noninteractive apt-get install --quiet --yes --no-install-recommends "$@" \
  ca-certificates g++ git make openssh-client openssl python3 qemu-user-static rpm "$cross"
