#!/bin/sh
# Installs the commands stellwerk and vagga for one user. It needs no root and starts no service.
# A release has a copy with these three values filled in.
version='@VERSION@'
url='@URL@'
key='@KEY@'

usage() {
  cat << END
Usage: install.sh [--prefix FOLDER] [--url URL] [--from FOLDER]

Downloads Stellwerk, verifies its signature, and links stellwerk and vagga into PREFIX/bin.

  --prefix FOLDER  where to install (default: ~/.local)
  --url URL        a mirror of the release; the key stays the same
  --from FOLDER    link a built checkout or an unpacked archive instead of downloading
END
}

fail() {
  echo "install.sh: $1" >&2
  exit "${2:-1}"
}

need() {
  command -v "$1" > /dev/null || fail "$1 is missing. Install the package $2, and try again"
}

download() {
  echo "Downloading $url/$1"
  if command -v curl > /dev/null; then
    curl -fsSL --retry 3 --connect-timeout 30 --speed-limit 1 --speed-time 30 -o "$work/$1" "$url/$1"
  else
    # The wget of BusyBox may have no option for a time limit.
    limits='-nv --tries 3 --timeout 30'
    wget --version > /dev/null 2>&1 || limits=
    # shellcheck disable=SC2086
    wget $limits -O "$work/$1" "$url/$1"
  fi || fail "cannot download $url/$1. Nothing was installed"
}

# Sets `folder` to the verified and unpacked archive.
fetch_release() {
  case $version in @*) fail 'this copy is not from a release. In a checkout, run: npm run link' 2 ;; esac
  case "$(uname -s) $(uname -m)" in
    'Linux x86_64') name=stellwerk-$version-linux-x64 ;;
    'Linux aarch64' | 'Linux arm64') name=stellwerk-$version-linux-arm64 ;;
    *) fail "there is no archive for $(uname -s) on $(uname -m). With Node.js, install stellwerk-$version.tgz from $url by npm" ;;
  esac
  command -v wget > /dev/null || need curl curl
  need ssh-keygen openssh-client
  need gzip gzip
  need tar tar
  mkdir -p "$prefix/lib/stellwerk" || fail "cannot write to $prefix. Choose another folder with --prefix"
  # On the file system of the destination, so that the folder appears there whole.
  work=$(mktemp -d "$prefix/lib/stellwerk/.download.XXXXXX") || fail "cannot write to $prefix/lib/stellwerk"
  trap 'rm -rf "$work"' EXIT
  trap 'exit 1' HUP INT TERM

  download SHA256SUMS
  download SHA256SUMS.sig
  echo "stellwerk $key" > "$work/signers"
  ssh-keygen -Y verify -f "$work/signers" -I stellwerk -n stellwerk-release -s "$work/SHA256SUMS.sig" < "$work/SHA256SUMS" ||
    fail "$url/SHA256SUMS is not signed by the key of this release. Nothing was installed"
  download "$name.tar.gz"
  (cd "$work" && sha256sum "$name.tar.gz" | grep -qFx -f SHA256SUMS) ||
    fail "$url/$name.tar.gz does not match the signed checksums. Nothing was installed"

  tar -xzf "$work/$name.tar.gz" -C "$work" --no-same-owner || fail "cannot unpack into $work. Nothing was installed"
  try "$work/$name"
  folder=$prefix/lib/stellwerk/$name
  [ ! -e "$folder" ] || mv "$folder" "$work/former" || fail "cannot replace $folder"
  mv "$work/$name" "$folder" || fail "cannot create $folder"
}

try() {
  "$1/bin/stellwerk" --version > /dev/null < /dev/null || fail 'the command does not run on this system. Nothing was installed'
}

main() {
  # With it, cd would print the folder.
  unset CDPATH
  prefix=${HOME:-}/.local
  folder=
  while [ $# -gt 0 ]; do
    case $1 in
      -h | --help) usage && exit ;;
      --prefix | --url | --from) [ -n "${2:-}" ] || fail "$1 needs a value" 2 ;;
      *) fail "unknown argument $1. See --help" 2 ;;
    esac
    case $1 in
      --prefix) prefix=${2%/} ;;
      --url) url=${2%/} ;;
      --from) folder=$(cd "$2" && pwd) || fail "$2 is no folder" 2 ;;
    esac
    shift 2
  done
  case $prefix in /* | '') ;; *) prefix=$PWD/$prefix ;; esac
  for command in stellwerk vagga; do
    [ ! -e "$prefix/bin/$command" ] || [ -e "$(dirname "$(readlink -f "$prefix/bin/$command")")/stellwerk.js" ] ||
      fail "$prefix/bin/$command is another program. Remove it, or choose another folder with --prefix"
  done

  if [ -n "$folder" ]; then try "$folder"; else fetch_release; fi
  for command in stellwerk vagga; do
    { mkdir -p "$prefix/bin" && ln -sfn "$folder/bin/$command" "$prefix/bin/$command"; } || fail "cannot write to $prefix/bin"
    # man looks beside each folder of PATH. A checkout has no pages.
    page=share/man/man1/$command.1
    [ ! -e "$folder/$page" ] || { mkdir -p "$prefix/${page%/*}" && ln -sfn "$folder/$page" "$prefix/$page"; } || :
  done
  echo "Installed $prefix/bin/stellwerk, from $folder."
  quoted=$(printf %s "$prefix" | sed 's/[$`"\\]/\\&/g')
  [ "$(command -v stellwerk)" = "$prefix/bin/stellwerk" ] ||
    printf '%s\n' "To use it, run this, and add it to your shell's profile:  export PATH=\"$quoted/bin:\$PATH\""
}

# The shell reads a function and a group whole, so a download of this script that breaks off runs nothing.
{ main "$@"; }
