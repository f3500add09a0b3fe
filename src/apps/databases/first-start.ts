// The entry points create the files, and then the database and its login. If a first start fails in between, later ones
// skip the rest. The host completes it before the check. In the release, this would restart the existing databases.
import type { CheckCommand, ReleaseProcess } from '../model/release.ts';
import { type Engine, passwordMark } from './engine.ts';
import { engineNamed, isEntry } from './engines.ts';

/** A server that has any database of a user was set up, and an empty database would hide the loss of the app's own. */
const postgres = String.raw`PGPASSWORD=$POSTGRES_PASSWORD psql -Xqw -v ON_ERROR_STOP=1 -h 127.0.0.1 -U "$POSTGRES_USER" -d template1 \
  -v name="$POSTGRES_DB" -v method="$POSTGRES_HOST_AUTH_METHOD" > /dev/null << 'SQL'
SELECT count(*) = 0 AS is_new FROM pg_database WHERE oid > 16383 \gset
\if :is_new
SELECT format('COPY (SELECT %L) TO PROGRAM %L', 'host all all all ' || coalesce(nullif(:'method', ''), current_setting('password_encryption')),
  'cat >> pg_hba.conf'), 'SELECT pg_reload_conf()'
WHERE NOT EXISTS (SELECT FROM pg_hba_file_rules WHERE address NOT IN ('127.0.0.1', '::1')) \gexec
SELECT format('CREATE DATABASE %I', :'name') WHERE :'name' NOT IN (SELECT datname FROM pg_database UNION SELECT '') \gexec
\endif
SQL`;

/** The check then gives the account its password and its rights. The server of the entry point does not listen on TCP. */
function mysql(client: string): string {
  const root = `MYSQL_PWD=$MYSQL_ROOT_PASSWORD ${client} -u root -NBe`;
  return `[ "$(${root} "SELECT @@skip_networking + COUNT(*) FROM mysql.user WHERE user = '$MYSQL_USER'" 2> /dev/null)" != 0 ] ||
${root} "CREATE DATABASE IF NOT EXISTS \\\`$MYSQL_DATABASE\\\`; CREATE USER '$MYSQL_USER'@'%'"`;
}

function completionOf({ family, name }: Engine): string | undefined {
  return { postgres, mysql: mysql(name), redis: undefined }[family];
}

export function checkWithCompletion({
  database,
  checkCommand,
}: Pick<ReleaseProcess, 'database' | 'checkCommand'>): CheckCommand | undefined {
  const engine = isEntry(database) ? engineNamed(database?.engine) : undefined;
  const completion = engine && completionOf(engine);
  if (checkCommand === undefined || completion === undefined) return checkCommand;
  const script = `[ -e ${passwordMark} ] || {\n${completion}\n} && exec "$@"`;
  return { ...checkCommand, words: ['sh', '-c', script, 'sh', ...checkCommand.words] };
}
