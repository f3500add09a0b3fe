# shellcheck shell=sh disable=SC2154
# pg_upgrade in a container of the new version. The programs of the former version and clones of its files lie in
# stellwerk-former in the new data folder, so pg_upgrade never touches the former volume.

# These need the procedure of a dump. It rebuilds indexes, disables subscriptions, and leaves replication slots out.
refuse_unlinkable() {
  found=$(aside << 'SQL'
SELECT 'a database has its own tablespace' FROM pg_tablespace WHERE spcname !~ '^pg_'
UNION ALL SELECT 'a database has a subscription' FROM pg_subscription
UNION ALL SELECT 'a database has a logical replication slot' FROM pg_replication_slots WHERE slot_type = 'logical'
UNION ALL SELECT 'a database does not sort by the C library' FROM pg_database AS d WHERE to_jsonb(d)->>'datlocprovider' <> 'c' LIMIT 1
SQL
  )
  [ -z "$found" ] || fail "$found"
}

require_fit() {
  read_needs
  case $state in '' | fits | unfit) ;; *) fail 'only a part of its indexes was rebuilt' ;; esac
  read_libraries
  found=$(in_each unmet_needs | sed -e 's/^unknown$/- a database does not answer/' -e 's/^[^ ]* //' -e q)
  [ -z "$found" ] || fail "$found"
}

program_folder() { aside -c "SELECT setting FROM pg_config WHERE name = '$1'"; }

installed_extensions() { sql -c "SELECT 'installed', extname, extversion FROM pg_extension"; }

# linkable.ts reads the output.
do_linkable() {
  quietly
  bin=$(program_folder BINDIR) data=$(data_folder)
  for name in pg_upgrade pg_ctl pg_controldata pg_resetwal; do [ -x "$bin/$name" ] || fail "an image has no $name"; done
  # The link would lead from the clone to the log of the new server.
  [ ! -L "$data/pg_wal" ] || fail 'pg_wal is a symbolic link'
  sweep
  refuse_unlinkable
  require_fit
  printf '%s\n' "$own_libc${own_icu:+ and $own_icu}" "$bin" "$data"
  in_each installed_extensions
  aside -c "SELECT 'offered', name, default_version FROM pg_available_extensions"
}

# PostgreSQL finds its files relative to its program, so they keep their paths below another folder.
tar_programs() {
  for name in BINDIR PKGLIBDIR SHAREDIR; do
    path=$(program_folder $name)
    set -- "$@" ".${path:?}"
  done
  tar -cf - -C / "$@"
}

do_programs() { piped tar_programs pack; }

# PostgreSQL refuses to run as root. The shell of BusyBox would prefer its own setpriv, which cannot change the user.
as_owner() {
  if [ "$(id -u)" != 0 ]; then
    "$@"
  elif switch=$(command -v gosu || command -v su-exec); then
    "$switch" "$owner" "$@"
  else
    switch=$(which setpriv) || fail 'the new image has none of gosu, su-exec and setpriv'
    "$switch" --reuid="${owner%:*}" --regid="${owner#*:}" --clear-groups "$@"
  fi
}

# The arguments are the data folder and the former folder of the programs.
do_adopt() {
  top=$1/stellwerk-former/programs owner=$(stat -c %u:%g "$1")
  mkdir -p "$top"
  piped unpack untar
  for name in postgres pg_ctl; do
    as_owner "$top$2/$name" -V > /dev/null || fail 'the former programs do not run in the new image'
  done
}

do_unlink() { rm -rf "${1:?}/stellwerk-former"; }

# The arguments are a folder of programs, a data folder and a field.
control() { LC_ALL=C "$1/pg_controldata" "$2" | sed -n "s/^$3: *//p"; }

# If a program of pg_upgrade fails, its output names only a log, which is about to be deleted.
link_failure() {
  find . -path ./files -prune -o -name 'pg_upgrade*.log' -exec grep -hE '(FATAL|ERROR|error): ' {} + |
    grep -v -m 1 'terminating connection' ||
    printf '%s\n' "$said" | grep -v -e '^[ -]*$' -e ' ok *$' -e '^Performing ' -e '^Failure, exiting' |
    tr -s ' \n' ' ' | sed 's/\([a-z)]\.\) [A-Z].*/\1/'
}

# initdb and pg_upgrade look up their user. The official images have a library for one that /etc/passwd lacks.
name_owner() {
  ! cut -d : -f 3 /etc/passwd 2> /dev/null | grep -qx "${owner%:*}" || return 0
  echo "postgres:x:$owner::$PWD:/bin/false" > passwd
  echo "postgres:x:${owner#*:}:" > group
  chmod a+r passwd group
  for library in /usr/lib/libnss_wrapper.so /usr/lib/*/libnss_wrapper.so; do
    [ ! -e "$library" ] || export LD_PRELOAD="$library" NSS_WRAPPER_PASSWD="$PWD/passwd" NSS_WRAPPER_GROUP="$PWD/group"
  done
}

# The former settings could name the folders of the new server, or send the log of the clone to an archive.
make_linked() {
  bin=$2 former_bin=$1/stellwerk-former/programs$3 owner=$(stat -c %u:%g "$1")
  cd "$4" || exit
  # A base backup has no such file.
  former=$(find files -name postmaster.opts)
  [ -n "$former" ] || fail 'the old volume has no data folder'
  [ -e "$former" ] || fail 'the old volume has several data folders'
  former=$PWD/${former%/*}
  for name in postgresql.conf postgresql.auto.conf pg_ident.conf pg_hba.conf; do
    rm -f "$former/$name"
    as_owner touch "$former/$name"
  done
  echo 'local all all trust' > "$former/pg_hba.conf"
  # The defaults do not fit large segments.
  segment=$(control "$former_bin" "$former" 'Bytes per WAL segment')
  printf '%s\n' "min_wal_size = $((5 * segment >> 20))MB" "max_wal_size = $((64 * segment >> 20))MB" > "$former/postgresql.conf"
  name_owner
  unset PGHOST PGPORT PGDATABASE PGOPTIONS PGPASSWORD PGDATA
  # The settings that stay depend on the size of a segment.
  segment=$(control "$bin" "$1" 'Bytes per WAL segment')
  # Both must agree, and the default differs between versions.
  checksums=--data-checksums
  if [ "$(control "$former_bin" "$former" 'Data page checksum version')" = 0 ]; then
    checksums=$("$bin/initdb" --help | grep -o -- --no-data-checksums) || :
  fi
  # shellcheck disable=SC2086
  as_owner "$bin/initdb" --no-sync --auth=trust --username="$PGUSER" --wal-segsize=$((segment >> 20)) $checksums new > /dev/null
  said=$(as_owner "$bin/pg_upgrade" --link --username="$PGUSER" --socketdir="$PWD" \
    --old-bindir="$former_bin" --new-bindir="$bin" --old-datadir="$former" --new-datadir="$PWD/new" 2>&1) || fail "$(link_failure)"
}

# The arguments are the data folder, the new and the former folder of the programs, and the name of the clone.
# After exit code 1 the data folder is as before. The files of settings stay those that the entry point has made.
do_link() {
  work=$1/stellwerk-former/$4
  apart make_linked "$1" "$2" "$3" "$work" || exit 1
  trap '[ $? = 0 ] || exit 2' EXIT
  for path in "$work"/new/*; do
    case $path in *.conf | */pg_upgrade_output.d) continue ;; esac
    rm -rf "${1:?}/${path##*/}"
    mv "$path" "$1"
  done
  do_unlink "$1"
  sync -f "$1" 2> /dev/null || sync
}

# A dump would have created the default version of each extension. A view of the user can prevent an update.
# pg_upgrade copies statistics only from version 18 on.
refresh_database() {
  sql << 'SQL'
SELECT format('DO %L', format('BEGIN ALTER EXTENSION %I UPDATE; EXCEPTION WHEN OTHERS THEN NULL; END', extname))
FROM pg_extension AS e JOIN pg_available_extensions ON name = extname WHERE extversion <> default_version ORDER BY e.oid \gexec
SELECT format('The extension %s of the database %s keeps its version %s. Try:  ALTER EXTENSION %I UPDATE', name, current_database(), installed_version, name)
FROM pg_available_extensions WHERE installed_version <> default_version;
ANALYZE;
SQL
}

# Prints warnings.
do_refresh() {
  quietly
  add_option session_replication_role=replica
  in_each refresh_database
  require_fit
  aside -c CHECKPOINT
}

do_settings() { piped settings pack; }
