import { cpSync, existsSync, mkdirSync, readdirSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { findProgram } from '../../../src/base/find-program.ts';
import { copyLibraries } from '../../support/libraries.ts';

const installations = '/usr/lib/postgresql';

/** Null: PostgreSQL is not installed. */
export function postgresVersion(): string | null {
  const versions = existsSync(installations) ? readdirSync(installations) : [];
  return versions.find((version) => existsSync(join(installations, version, 'bin', 'initdb'))) ?? null;
}

const databaseScript = `set -eu
if [ ! -d "$FOLDER/db" ]; then
  rm -rf "$FOLDER/new" \${LOG:+"$LOG"}
  echo "$PGPASSWORD" > /tmp/password
  initdb --username=postgres --pwfile=/tmp/password --locale=C \${LOG:+--waldir="$LOG"} "$FOLDER/new"
  echo 'host all all all scram-sha-256' > "$FOLDER/new/pg_hba.conf"
  mv "$FOLDER/new" "$FOLDER/db"
fi
exec postgres -D "$FOLDER/db" -k /tmp -h 0.0.0.0 -c shared_buffers=8MB -c dynamic_shared_memory_type=sysv -c jit=off
`;

/** Only `?create` makes the table. So a database without the data refuses writes, and the outage needs a reason. */
const cgiScript = `#!/bin/sh
eval "export PGHOST=\\$\${DATABASE}_HOST PGPORT=\\$\${DATABASE}_PORT"
case $QUERY_STRING in
  create) sql='CREATE TABLE IF NOT EXISTS writes (id bigint)' ;;
  all) sql='SELECT id FROM writes' ;;
  '' | *[!0-9]*) sql='SELECT 1' ;;
  *) sql="INSERT INTO writes VALUES ($QUERY_STRING)" ;;
esac
if rows=$(PGCONNECT_TIMEOUT=3 psql -XAtq -U postgres -c "$sql" $DATABASE_URL 2>&1)
then printf 'Content-Type: text/plain\\r\\n\\r\\n%s\\ndone' "$rows"
else printf 'Status: 503 Unavailable\\r\\nContent-Type: text/plain\\r\\n\\r\\n%s' "$rows"
fi
`;

/** Makes the folder a lithos image. */
export function writeImage(folder: string, version: string): void {
  const home = join(installations, version);
  const programs = ['postgres', 'initdb', 'psql'].map((name) => join(home, 'bin', name));
  const modules = ['plpgsql.so', 'dict_snowball.so'].map((name) => join(home, 'lib', name));
  const busybox = findProgram('busybox') ?? 'busybox';
  copyLibraries([...programs, ...modules, busybox], folder);
  for (const path of [...programs, ...modules, `/usr/share/postgresql/${version}`])
    cpSync(path, join(folder, path), { recursive: true, dereference: true });
  for (const name of ['bin', 'data', 'dev', 'log', 'proc', 'sys', 'tmp', 'usr/share/zoneinfo'])
    mkdirSync(join(folder, name), { recursive: true });
  cpSync(realpathSync(busybox), join(folder, 'bin/busybox'));
  for (const name of ['sh', 'httpd', 'mv', 'rm']) symlinkSync('busybox', join(folder, 'bin', name));
  ensureText(join(folder, 'etc/passwd'), 'nobody:x:65534:65534::/tmp:/bin/sh\n');
  ensureText(join(folder, 'database.sh'), databaseScript);
  ensureText(join(folder, 'www/index.html'), 'ledger\n');
  ensureText(join(folder, 'www/cgi-bin/sql'), cgiScript, 0o755);
  const common = `environ: { PATH: "${home}/bin:/bin" }\nvolumes: { /tmp: !Tmpfs { size: 128Mi } }\n`;
  ensureText(
    join(folder, 'config/web.yaml'),
    `executable: /bin/httpd\narguments: [-f, -p, "8080", -h, /www]\n${common}`,
  );
  ensureText(join(folder, 'config/database.yaml'), `executable: /bin/sh\narguments: [/database.sh]\n${common}`);
}
