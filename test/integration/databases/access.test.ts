import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { afterPassword, type Engine } from '../../../src/apps/databases/engine.ts';
import { checkWithCompletion } from '../../../src/apps/databases/first-start.ts';
import { mariadb, mysql } from '../../../src/apps/databases/mysql.ts';
import { postgres } from '../../../src/apps/databases/postgres.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

function started(engine: Engine, ...args: readonly string[]): Promise<LocalServer> {
  const server = new LocalServer(engine);
  onTestFinished(() => server.stop());
  return server.start(args);
}

/** The first check after a start. */
function check(server: LocalServer): Promise<Buffer> {
  const { setPassword = '', check } = server.engine.settings(2 ** 29);
  const checkCommand = {
    words: ['sh', '-c', afterPassword(setPassword, check)],
    intervalMs: 0,
    timeoutMs: 0,
    retries: 1,
  };
  rmSync(join(server.folder, 'has-password'), { force: true });
  return server.run(
    ...checkWithCompletion({ database: { engine: server.engine.name, password: 'DB_PASSWORD' }, checkCommand })!.words,
  );
}

describe('after a first start that has only created the files', () => {
  it.each(installed(postgres))('$title gets its database and its rule for logins, once', async (engine) => {
    const server = await started(engine);
    const state = () =>
      server.sql(
        "SELECT auth_method FROM pg_hba_file_rules WHERE address = 'all'; SELECT datname FROM pg_database WHERE oid > 16383",
        'postgres',
      );
    await server.sql('DROP DATABASE app', 'postgres');
    await check(server);
    expect(await state()).toBe('scram-sha-256\napp');
    await server.sql('ALTER DATABASE app RENAME TO other', 'postgres');
    await check(server);
    expect(await state()).toBe('scram-sha-256\nother');
  });

  it.each(installed(mariadb, mysql))('$title gets its database and its account', async (engine) => {
    const server = await started(engine);
    const asApp = (sql: string) =>
      server.run(engine.name, '-h', '127.0.0.1', '-u', 'app', '-psecret', '-NBe', sql, 'app');
    await server.sql('DROP DATABASE app; DROP USER app', 'mysql');
    await check(server);
    await asApp('CREATE TABLE t AS SELECT 1');
    await check(server);
    expect(`${await asApp('SELECT * FROM t')}`).toBe('1\n');
  });
});

it.each(installed(postgres))(
  'the console and the dump work when the app has all connections of $title',
  async (engine) => {
    const server = await started(engine, '--max_connections=4');
    const asApp = (sql: string) => server.run('psql', '-h', '127.0.0.1', '-U', 'postgres', '-c', sql, 'app');
    await server.sql("CREATE TABLE t AS SELECT 'kept'");
    await until(
      async () => {
        asApp('SELECT pg_sleep(600)').catch(() => {});
        return (await server.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")) === '4';
      },
      { retryErrors: true },
    );
    await expect(asApp('')).rejects.toThrow('too many clients');
    expect(`${gunzipSync(await server.dump('plain'))}`).toContain('kept');
    await server.sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
    await asApp('');
  },
);
