# shellcheck shell=bash
# What keepalived runs. It needs neither the tree nor the agent.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
folder=${0%/*}

# start PROGRAM ARGUMENT...: keepalived outlives the tree, so it must not keep the tree's lock or the sockets of containers.
start() {
  for path in /proc/"$$"/fd/*; do
    fd=${path##*/}
    [ "$fd" -le 2 ] || [ "$fd" = 255 ] || exec {fd}>&-
  done
  ulimit -n 1024
  exec "$@"
}

# check ADDRESS PORT: the tree refuses this address while the host is cut off. A drained router still serves.
check() {
  exec 3<> "/dev/tcp/$1/$2" || exit 1
  printf 'GET /.well-known/stellwerk/ready HTTP/1.0\r\n\r\n' >&3
  read -r _ status _ <&3 && [[ $status = 200 || $status = 503 ]]
}

is_held() {
  [ -n "$(ip -o address show to "$1")" ]
}

# call_hook ADDRESS HOOK OUTPUT: prints how it has failed. The output may have credentials, so it stays on this host.
call_hook() {
  if [ -n "$(find -L "$2" "${2%/*}" -maxdepth 0 \( ! -user root -o -perm /022 \))" ]; then
    echo 'the file and its folder must belong to root, and nobody else may write to them'
    return
  fi
  timeout --kill-after=5 30 "$2" "$1" < /dev/null > "$3" 2>&1
  local code=$?
  case $code in
    0) ;;
    124 | 137) echo 'it has not ended within 30 s' ;;
    *) echo "exit code $code" ;;
  esac
}

# follow ADDRESS HOOK: calls the hook for as long as this host has the address. A later run replaces this one.
follow() {
  # If two hosts take the address at once, one gives it up within the first pause.
  local own=$folder/$1 pause=0.3 next=5 failure
  umask 077
  echo "$$" > "$own.follower"
  # A host that hears another holder starts a run each second.
  [ -z "$(find "$own.output" -newermt '-3 seconds' 2> /dev/null)" ] || pause=1.5
  [ -s "$own.result" ] || rm -f "$own.result"
  exec 3> "$own.lock"
  while sleep "$pause" && flock 3 && [ "$(< "$own.follower")" = "$$" ]; do
    is_held "$1" || { rm -f "$own.result" && return; }
    if [ -e "$2" ]; then
      failure=$(call_hook "$1" "$2" "$own.output" 3>&-)
      printf %s "$failure" > "$own.new" && mv "$own.new" "$own.result"
      # The second call comes early, because the last call of the former holder may have overtaken the first one.
      if [ -z "$failure" ]; then pause=$next next=30; else pause=3; fi
    else
      rm -f "$own.result"
      pause=3
    fi
    flock --unlock 3
  done
}

case $1 in
  start) start "${@:2}" ;;
  check) check "$2" "$3" 2> /dev/null ;;
  follow) follow "$2" "$3" ;;
esac
