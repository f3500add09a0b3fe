import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../src/features/databases/agent/server.ts';
import { afterPassword, type Engine } from '../../../src/features/databases/engine.ts';
import { checkWithCompletion, completionByHand, completionNote } from '../../../src/features/databases/first-start.ts';
import { mariadb, mysql } from '../../../src/features/databases/mysql.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

function started(engine: Engine, ...args: readonly string[]): Promise<LocalServer> {
  const server = new LocalServer(engine);
  onTestFinished(() => server.stop());
  return server.start(args);
}

/** The first check after a start. Returns its note for the log. */
async function check(server: LocalServer): Promise<string | undefined> {
  const { setPassword = '', check } = server.engine.settings(2 ** 29);
  const checkCommand = {
    words: ['sh', '-c', afterPassword(setPassword, check)],
    intervalMs: 0,
    timeoutMs: 0,
    retries: 1,
  };
  rmSync(join(server.folder, 'has-password'), { force: true });
  const output = await server.run(
    ...checkWithCompletion({ database: { engine: server.engine.name, password: 'DB_PASSWORD' }, checkCommand })!.words,
  );
  return completionNote(`${output}`);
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
    expect(await check(server)).toContain('initdb.d have not run');
    expect(await state()).toBe('scram-sha-256\napp');
    await server.sql('ALTER DATABASE app RENAME TO other', 'postgres');
    expect(await check(server)).toBeUndefined();
    expect(await state()).toBe('scram-sha-256\nother');
  });

  it.each(installed(postgres))('$title gets it also if it has served, but not after its loss', async (engine) => {
    const server = new LocalServer(engine);
    onTestFinished(() => server.stop());
    await ask(await server.startBare(), 'fit', ['image', 'serves']);
    // Each restart makes a checkpoint.
    await server.sql('CHECKPOINT', 'postgres');
    await check(server);
    await server.sql('DROP DATABASE app; CHECKPOINT', 'postgres');
    await check(server);
    await expect(server.sql('')).rejects.toThrow('"app" does not exist');
  });

  it.each(installed(postgres))(
    '$title of a Compose file gets them, if it starts like the official image',
    async (engine) => {
      const server = new LocalServer(engine);
      onTestFinished(() => server.stop());
      const { env, folder, port } = await server.startBare();
      const complete = async () => completionNote(`${await server.run(...completionByHand(engine, port).words)}`);
      Object.assign(env, { POSTGRES_USER: '', POSTGRES_DB: '', POSTGRES_DB_FILE: join(folder, 'name') });
      writeFileSync(join(folder, 'name'), 'shop\n');
      await expect(complete()).rejects.toThrow();
      writeFileSync(join(env.PATH!, 'docker-entrypoint.sh'), '', { mode: 0o755 });
      expect([await complete(), await complete()]).toEqual([expect.any(String), undefined]);
      const rules = await server.sql(
        "SELECT current_database(), auth_method FROM pg_hba_file_rules WHERE address = 'all'",
      );
      expect(rules).toBe('shop|scram-sha-256');
      // Such a volume may come from elsewhere, with its tables in the database postgres.
      await server.sql('DROP DATABASE shop; CHECKPOINT', 'postgres');
      expect(await complete()).toBeUndefined();
    },
  );

  it.each(installed(mariadb, mysql))('$title of a Compose file gets them, and the password of root', async (engine) => {
    const server = new LocalServer(engine);
    onTestFinished(() => server.stop());
    const { env, folder, port } = await server.startBare();
    const complete = async (variables: Record<string, string> = {}) => {
      Object.assign(env, variables);
      return completionNote(`${await server.run(...completionByHand(engine, port).words)}`);
    };
    const password = "It's \\n $ecret";
    writeFileSync(join(folder, 'password'), `${password}\n`);
    Object.assign(env, { MYSQL_ROOT_HOST: '', MYSQL_DATABASE: 'my_shop', MYSQL_PASSWORD: password });
    expect(await complete()).toBeUndefined();
    writeFileSync(join(env.PATH!, 'docker-entrypoint.sh'), '', { mode: 0o755 });
    await server.sql('CREATE DATABASE other', 'mysql');
    expect(await complete()).toBeUndefined();
    await server.sql('DROP DATABASE other', 'mysql');
    expect(await complete({ MYSQL_RANDOM_ROOT_PASSWORD: '1' })).toContain('lacks its database');
    const unknown = { MYSQL_RANDOM_ROOT_PASSWORD: '', MYSQL_ALLOW_EMPTY_PASSWORD: '' };
    expect(await complete(unknown)).toContain('lacks its database');
    expect(await complete({ MYSQL_ROOT_PASSWORD_FILE: join(folder, 'password') })).toContain('initdb.d have not run');
    expect(await complete()).toBeUndefined();

    const login = ['-h', '127.0.0.1', '-u', 'app', `-p${password}`];
    await server.run(engine.name, ...login, '-e', 'CREATE TABLE t (a int)', 'my_shop');
    const roots = "SELECT host, authentication_string <> '' FROM mysql.user WHERE user = 'root' ORDER BY host";
    expect(await server.sql(roots)).toBe('%\t1\nlocalhost\t1');
  });

  it('PostgreSQL 9 keeps its check', () => {
    const checkCommand = { words: ['true'], intervalMs: 0, timeoutMs: 0, retries: 1 };
    const database = { engine: 'postgres', version: '9', password: 'DB_PASSWORD' };
    expect(checkWithCompletion({ database, checkCommand })).toBe(checkCommand);
  });

  it.each(installed(mariadb, mysql))('$title gets its database and its account', async (engine) => {
    const server = await started(engine);
    const asApp = (sql: string) =>
      server.run(engine.name, '-h', '127.0.0.1', '-u', 'app', `-p${server.env.MYSQL_PASSWORD}`, '-NBe', sql, 'app');
    // Debian's core package of MariaDB has no plugins.
    if (engine === mysql) await server.sql("INSTALL COMPONENT 'file://component_validate_password'");
    await server.sql('DROP DATABASE app; DROP USER app', 'mysql');
    server.env.MYSQL_PASSWORD = "It's 1 $ecret";
    expect(await check(server)).toContain('initdb.d have not run');
    expect(await server.sql("SELECT host FROM mysql.user WHERE user = 'root'")).toBe('localhost');
    await asApp('CREATE TABLE t AS SELECT 1');
    expect(await check(server)).toBeUndefined();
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

it.each(installed(mariadb, mysql))(
  '$title with a random password of root refuses a load and an upgrade',
  async (engine) => {
    const server = await started(engine);
    server.env.MYSQL_RANDOM_ROOT_PASSWORD = '1';
    await expect(server.load('CREATE TABLE t (a int);')).rejects.toThrow(/needs root.*db console/);
    await expect(ask(server, 'exportable')).rejects.toThrow('needs root, whose password is random');
    expect(await ask(server, 'discard', ['0123456789abcdef'])).toBe('');
  },
);
