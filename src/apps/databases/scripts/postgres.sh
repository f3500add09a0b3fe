# shellcheck shell=sh disable=SC2154
PGUSER=$(setting POSTGRES_USER) PGPASSWORD=$(setting POSTGRES_PASSWORD)
: "${PGUSER:=postgres}" "${database:=$(setting POSTGRES_DB)}"
# The server of the entry point, which creates the database, does not listen on TCP.
export PGUSER PGPASSWORD PGHOST=127.0.0.1 PGPORT="$port" PGDATABASE="${database:=$PGUSER}"
export PGOPTIONS='-c client_min_messages=warning -c statement_timeout=0'

sql() {
  outlive
  psql -XqAt -w -v ON_ERROR_STOP=1 "$@"
}
# A session cannot rename or drop its own database.
aside() { sql -d template1 -v live="$database" "$@"; }
databases() { aside -c "SELECT datname FROM pg_database WHERE datallowconn ORDER BY 1"; }

do_ready() { aside -c ''; }
do_login() { printf '%s\0' "$PGUSER" "$PGPASSWORD" "$database"; }

do_console() {
  unset PGOPTIONS
  [ -t 0 ] || set -- -v ON_ERROR_STOP=1 "$@"
  exec psql "$@"
}

dump() { pg_dump -w --format="$format"; }
do_dump() {
  format=$1
  piped dump pack
}

# Drops what earlier loads have left. One that is under way has a connection, or else fails before its commit.
sweep() {
  aside << 'SQL'
SELECT format('DROP DATABASE IF EXISTS %I', datname) FROM pg_database AS d
WHERE datname ~ '^stellwerk_(load|old)_[0-9a-f]+$' AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE datid = d.oid) \gexec
SQL
}

restore() {
  case $format in
    plain) sql -f - > /dev/null ;;
    *) pg_restore -w --format="$format" --no-owner --no-privileges --no-tablespaces --clean --if-exists --exit-on-error -d "$PGDATABASE" ;;
  esac
}

fill() {
  format=$2
  owner=$(sql -c 'SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = current_database()')
  sweep
  aside -v new="stellwerk_load_$1" << 'SQL'
SELECT format('CREATE DATABASE %I TEMPLATE template0 OWNER %I ENCODING %L LC_COLLATE %L LC_CTYPE %L',
  :'new', pg_get_userbyid(datdba), pg_encoding_to_char(encoding), datcollate, datctype)
FROM pg_database WHERE datname = :'live' \gexec
SQL
  PGDATABASE=stellwerk_load_$1 PGOPTIONS="$PGOPTIONS -c role=$(printf %s "$owner" | sed 's/[ \\]/\\&/g')"
  piped unpack restore
  sql -c ANALYZE 2> /dev/null
}

# Waits up to 5 s for the sessions of the old database. New ones wait for its lock.
rename() {
  aside -v new="stellwerk_load_$1" -v old="stellwerk_old_$1" << 'SQL'
BEGIN;
SELECT format('REVOKE ALL ON DATABASE %I FROM PUBLIC', :'new') FROM pg_database WHERE datname = :'live' AND datacl IS NOT NULL \gexec
SELECT format('GRANT %s ON DATABASE %I TO %s', privilege_type, :'new', CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
FROM pg_database, aclexplode(datacl) WHERE datname = :'live' \gexec
UPDATE pg_db_role_setting SET setdatabase = (SELECT oid FROM pg_database WHERE datname = :'new')
WHERE setdatabase = (SELECT oid FROM pg_database WHERE datname = :'live');
ALTER DATABASE :"live" RENAME TO :"old";
ALTER DATABASE :"new" RENAME TO :"live";
COMMIT;
SQL
}

swap() {
  old=$(sql -c 'SELECT oid FROM pg_database WHERE datname = current_database()') || exit 1
  rename "$1" &
  while kill -0 $! 2> /dev/null; do
    aside -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datid = $old" -c 'SELECT pg_sleep(0.1)' > /dev/null || break
  done
  # psql ends with 3 after an error of a statement, and with 2 if the result is unknown.
  wait $! || exit $(($? == 3 ? 1 : 2))
  aside -c "DROP DATABASE stellwerk_old_$1" || :
}

drop() {
  aside -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'stellwerk_load_$1'" \
    -c "DROP DATABASE IF EXISTS stellwerk_load_$1" > /dev/null
}

# The rules for logins belong to the passwords: a new server would refuse those that are stored as MD5.
settings() {
  aside << 'SQL'
SELECT format('DO $$ DECLARE content oid := lo_from_bytea(0, decode(%L, ''hex'')); BEGIN PERFORM lo_export(content, %L); PERFORM lo_unlink(content); END $$;',
  encode(pg_read_binary_file(name), 'hex'), name)
FROM pg_ls_dir('.') AS name WHERE name IN ('pg_hba.conf', 'pg_ident.conf', 'postgresql.auto.conf');
SQL
  cat << 'SQL'
DO $$ DECLARE wrong text; BEGIN
  SELECT name INTO wrong FROM pg_file_settings WHERE error LIKE 'unrecognized%';
  IF FOUND THEN RAISE 'this version has no setting %; remove it with ALTER SYSTEM RESET', wrong; END IF;
  SELECT error INTO wrong FROM pg_hba_file_rules WHERE error IS NOT NULL;
  IF FOUND THEN RAISE 'pg_hba.conf does not fit this version: %', wrong; END IF;
END $$;
SQL
}

# pg_dumpall would fail at the roles and databases that the entry point has created.
dump_all() {
  roles=$(exec pg_dumpall -w --globals-only -l template1)
  names=$(databases)
  # shellcheck disable=SC2016
  printf '%s\n' "$roles" | sed 's/^CREATE ROLE .*;$/DO $role$ BEGIN & EXCEPTION WHEN duplicate_object THEN NULL; END $role$;/'
  printf '%s\n' '\connect template1' 'CREATE DATABASE stellwerk_load_0 TEMPLATE template0;'
  printf '%s\n' "$names" | while IFS= read -r PGDATABASE; do
    printf '%s\n' '\connect stellwerk_load_0'
    pg_dump -w --create --clean --if-exists
    echo 'ANALYZE;'
  done
  printf '%s\n' '\connect template1' 'DROP DATABASE stellwerk_load_0;' 'CHECKPOINT;'
  settings
}

do_exportable() {
  closed=$(aside -c "SELECT datname FROM pg_database WHERE NOT datallowconn AND datname <> 'template0' LIMIT 1")
  [ -z "$closed" ] || fail "the database $closed allows no connections; allow them, or drop it"
  names=$(databases)
  printf '%s\n' "$names" | while IFS= read -r PGDATABASE; do
    found=$(sql -c "SELECT 1 FROM pg_extension WHERE extname = 'timescaledb'")
    [ -z "$found" ] || fail 'TimescaleDB needs its own procedure for an upgrade'
  done
}

do_export() {
  do_exportable
  sweep
  piped dump_all pack
}

restore_all() { aside > /dev/null; }
do_import() { piped unpack restore_all; }

# The tables of extensions change with their version.
do_counts() {
  names=$(databases)
  printf '%s\n' "$names" | while IFS= read -r PGDATABASE; do
    sql -F '	' << 'SQL'
SELECT format('SELECT %L, count(*) FROM ONLY %s', format('%I.%I.%I', current_database(), nspname, relname), c.oid::regclass)
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
WHERE relkind = 'r' AND nspname !~ '^pg_' AND nspname <> 'information_schema'
AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e') \gexec
SQL
  done
}

data_folder() { aside -c 'SHOW data_directory'; }

do_space() {
  aside -c 'SELECT sum(pg_database_size(oid))::bigint / 1024 FROM pg_database'
  free_kibibytes "$(data_folder)"
}

find_data() {
  for folder in "$1" "$1"/* "$1"/*/*; do
    [ ! -e "$folder/PG_VERSION" ] || { echo "$folder" && return; }
  done
  return 1
}

# Without workers and the archive, it does not act on other servers in place of the original.
serve() {
  rm -f "$data/postmaster.pid"
  unset PGOPTIONS PGHOST PGDATABASE
  PGDATA=$data exec docker-entrypoint.sh postgres "$@" --max_worker_processes=0 --max_logical_replication_workers=0 \
    --archive_mode=off --max_prepared_transactions=100 --shared_buffers=16MB
}
