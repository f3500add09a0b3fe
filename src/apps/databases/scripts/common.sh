# shellcheck shell=sh disable=SC2034,SC2154
# The start of each script. It must work with dash and BusyBox, which have no pipefail.
set -eu
port=$1 database=$2
shift 2

# Makes a shell wait for its child after a hangup. PostgreSQL as process 1 would take an orphan that a signal has ended for
# a crashed part of itself, and restart. Each subshell needs its own call.
outlive() { trap 'exit 1' HUP; }
outlive

fail() {
  printf '%s\n' "$1" >&2
  exit 1
}

# Prints the first of these variables that is set. Like the entry points, it also reads the file in NAME_FILE.
setting() {
  for name; do
    eval "value=\${$name:-} file=\${${name}_FILE:-}"
    [ -n "$value" ] || [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || break
  done
  printf %s "$value"
}

# Prints the first of these programs that exists.
program() {
  for name; do
    ! command -v "$name" || return 0
  done
  fail "the image has no program $*"
}

# Each part of a pipeline reports its success on descriptor 3. Some shells clear the option -e within $(...).
part() {
  set -e
  outlive
  "$1" 3>&-
  echo 1 >&3
}

piped() {
  { successes=$(outlive; { part "$1" | part "$2" >&4; } 3>&1); } 4>&1
  [ "${#successes}" = 3 ]
}

# Runs a verb in a session of its own, which continues if the connection is lost, and ends with its exit code.
detached() {
  said=/dev/shm/stellwerk-$$ code=0
  # shellcheck disable=SC2016
  script=$script $(command -v setsid || :) sh -c 'eval "$script"' "$0" "$port" "$database" "$@" > "$said" 2>&1 &
  wait $! || code=$?
  cat "$said" >&2
  rm -f "$said"
  return "$code"
}

# Repeats a command for up to half an hour until it succeeds. It gives up as soon as the process $1 has ended.
await() {
  watched=$1 tries=0
  shift
  until ("$@") > /dev/null 2>&1; do
    tries=$((tries + 1))
    kill -0 "$watched" 2> /dev/null && [ "$tries" -lt 9000 ] || return 1
    sleep 0.2
  done
}

pack() { gzip -1; }
unpack() { gzip -dc; }

free_kibibytes() {
  df -Pk "$1" | { read -r _; read -r _ _ _ free _; echo "$free"; }
}

# The clock counts whole seconds, so the change must wait for the next one.
do_stamp() {
  folder=$(data_folder)
  now=$(date +%s)
  sleep 1
  touch "$folder"
  echo "$((now + 1))"
}

skip() {
  printf '%s\n' "$1" >&2
  exit 5
}

untar() {
  tar -xf - -C "$top" || exit
  cat > /dev/null
}

# The script of the engine defines find_data, which prints its folder below a path, and serve, which starts on $data.
do_trial() {
  top=/stellwerk-trial
  for name in tar docker-entrypoint.sh; do command -v "$name" > /dev/null || skip "the image has no $name"; done
  mkdir "$top" 2> /dev/null || skip 'the container cannot write files'
  [ "$(free_kibibytes "$top")" -gt $(($1 * 2)) ] || skip 'its host has less than twice its size free'
  piped unpack untar || skip 'tar could not unpack it'
  data=$(find_data "$top") || skip 'the backup is from before its first start'
  shift
  (serve "$@") > "$top.log" 2>&1 &
  await $! do_ready || fail "$(tail -n 3 "$top.log")"
  trap '[ $? = 0 ] || exit 1' EXIT
  do_counts
}
