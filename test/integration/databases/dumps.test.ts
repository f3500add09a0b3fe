// What `db dump` writes, `db load` reads.
import { execFileSync } from 'node:child_process';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { ask, outputOf } from '../../../src/features/databases/agent/server.ts';
import { mariadb, mysql } from '../../../src/features/databases/mysql.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { redis, valkey } from '../../../src/features/databases/redis.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

const schemaOf = (family: string): string => readFileSync(new URL(`${family}.sql`, import.meta.url), 'utf8');

describe.each(installed(postgres))('$title', (engine) => {
  const server = new LocalServer(engine);
  const empty = () => server.sql('DROP DATABASE app; CREATE DATABASE app', 'postgres');
  const pgDump = (...words: readonly string[]) =>
    server.run('pg_dump', '-h', '127.0.0.1', '-U', 'postgres', ...words, 'app');
  const contents = async () => `${await pgDump('--create')}`.replace(/^\\(?:un)?restrict .*/gm, '');

  beforeAll(() => server.start(['--max_prepared_transactions=1']).then(() => {}));
  beforeEach(empty);
  afterAll(() => server.stop());

  it.each([
    ['our SQL', () => server.dump('plain')],
    ['our custom format', () => server.dump('custom')],
    ['the tar format', () => pgDump('-Ft')],
    ['SQL with --create', () => pgDump('--create', '--inserts')],
  ])('gets an equal database from %s', async (_, dump) => {
    await server.sql(schemaOf('postgres'));
    const [before, file] = [await contents(), await dump()];
    await empty();
    for (const target of ['empty', 'filled'])
      expect([await server.load(file), await contents()], target).toEqual(['', before]);
  });

  it('loads archives with a large schema', async () => {
    await server.sql(
      "SELECT format('CREATE VIEW v%s AS SELECT %L', n, repeat('x', 50000)) FROM generate_series(1, 100) n \\gexec",
    );
    for (const format of ['-Ft', '-Fc']) await server.load(await pgDump(format));
    expect(await server.sql("SELECT count(*) FROM pg_views WHERE schemaname = 'public'")).toBe('100');
  });

  it('loads SQL with --clean, and an archive that creates the schema public', async () => {
    await server.sql(schemaOf('postgres'));
    const before = await contents();
    await server.load(await pgDump('--clean', '--if-exists'));
    expect(await contents()).toBe(before);
    await empty();
    await server.sql('CREATE TABLE t AS SELECT md5(a::text) FROM generate_series(1, 100000) a');
    for (const format of ['-Fc', '-Ft']) await server.load(await pgDump(format, '-n', 'public'));
    expect(await server.sql('SELECT count(*) FROM t')).toBe('100000');
  });

  it.each([
    ['lacks', ['-Fc', '-N', 'heroku_ext', '-e', '*']],
    ['has', ['-Ft']],
  ])('loads an archive that %s the schema of its extensions from Heroku', async (_, words) => {
    await server.sql(`CREATE SCHEMA heroku_ext; CREATE EXTENSION citext SCHEMA heroku_ext;
      CREATE TABLE t AS SELECT 'A'::heroku_ext.citext, md5(n::text) FROM generate_series(1, 100000) n`);
    const file = await pgDump(...words);
    await empty();
    expect(await server.load(file)).toBe('');
    expect(await server.sql("SELECT count(*) FROM t WHERE citext = 'a'")).toBe('100000');
  });

  it.each(['-Fp', '-Fc'])(
    'names what it leaves out of %s, and keeps the other settings of the database',
    async (format) => {
      await server.sql(`CREATE TABLE t (); ALTER ROLE postgres IN DATABASE app SET lock_timeout = 9000;
      CREATE SUBSCRIPTION feed CONNECTION 'host=/none' PUBLICATION p WITH (connect = false, slot_name = NONE);
      ALTER DATABASE app SET work_mem = '7MB'; ALTER DATABASE app SET default_transaction_read_only = on`);
      const file = await pgDump(format, '--create');
      await expect(server.load(file)).rejects.toThrow('the subscription feed');
      await server.sql('SET default_transaction_read_only = off; DROP SUBSCRIPTION feed');
      await empty();
      await server.sql("ALTER DATABASE app SET work_mem = '1MB'; ALTER DATABASE app SET jit = off");
      const notes = await server.load(file);
      for (const name of ['default_transaction_read_only', 'lock_timeout', 'feed']) expect(notes).toContain(name);
      expect(await server.sql('INSERT INTO t DEFAULT VALUES; SHOW work_mem; SHOW jit')).toBe('7MB\noff');
    },
  );

  it.each(['plain', 'custom'])('keeps a setting of several lines in %s, and quotes no refused one', async (format) => {
    await server.sql(`CREATE TABLE t (); ALTER DATABASE app SET app.key = 'ü'';\n"two\n';
      UPDATE pg_db_role_setting SET setconfig = setconfig || '{work_mem=secret}'`);
    const file = await server.dump(format);
    await empty();
    expect(await server.load(file)).toBe(
      'The setting work_mem is left out: the server refuses it with the error code 22023.\n',
    );
    expect(JSON.parse(await server.sql("SELECT to_json(current_setting('app.key'))"))).toBe(`ü';\n"two\n`);
  });

  it('keeps a default collation from ICU, and the limit of connections', async () => {
    await server.sql(
      "DROP DATABASE app; CREATE DATABASE app TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-u-kn' CONNECTION LIMIT 7",
      'postgres',
    );
    await server.sql("CREATE TABLE t AS VALUES ('10'), ('9')");
    const before = await contents();
    await server.load(await server.dump('plain'));
    expect([await server.sql('SELECT * FROM t ORDER BY 1'), await contents()]).toEqual(['9\n10', before]);
  });

  it.each(['9.6.24', '10.23 (Debian 10.23-1)'])('refuses an upgrade from %s before it begins', async (version) => {
    const tool = join(server.env.PATH!, 'pg_dump');
    renameSync(tool, `${tool}.own`);
    onTestFinished(() => renameSync(`${tool}.own`, tool));
    writeFileSync(tool, `#!/bin/sh\necho 'pg_dump (PostgreSQL) ${version}'\n`, { mode: 0o755 });
    await expect(ask(server, 'exportable')).rejects.toThrow('needs PostgreSQL 11 or later');
  });

  it('exports nothing for an upgrade while a transaction is prepared', async () => {
    await server.sql("BEGIN; CREATE TABLE paid (); PREPARE TRANSACTION 'p1'");
    onTestFinished(async () => void (await server.sql("ROLLBACK PREPARED 'p1'")));
    await expect(buffer(outputOf(server, 'export'))).rejects.toThrow("app has the prepared transaction 'p1'");
  });

  it('refuses an upgrade after which a rule for TLS could not match', async () => {
    const file = join(server.data, 'pg_hba.conf');
    const rules = readFileSync(file, 'utf8');
    onTestFinished(() => writeFileSync(file, rules));
    writeFileSync(file, `${rules}hostssl all reader all reject\n`);
    await expect(ask(server, 'import', [], outputOf(server, 'settings'))).rejects.toThrow('SSL is disabled');
  });

  it('warns before an upgrade that a subscription stops', async () => {
    await server.sql(`CREATE SUBSCRIPTION feed CONNECTION 'host=/none' PUBLICATION p WITH (connect = false);
      UPDATE pg_subscription SET subenabled = true`);
    onTestFinished(async () => {
      await server.sql(
        'ALTER SUBSCRIPTION feed DISABLE; ALTER SUBSCRIPTION feed SET (slot_name = NONE); DROP SUBSCRIPTION feed',
      );
    });
    expect(await ask(server, 'exportable')).toMatch(/^The subscription feed of the database app .*\n$/);
  });

  it.each(['-Fp', '-Fc', '-Ft'])('refuses a dump without tables in %s', async (format) => {
    await server.sql('CREATE EXTENSION citext');
    await expect(server.load(await pgDump(format))).rejects.toThrow('it creates no table');
  });

  it('gets an equal database from an upgrade with zstd, and refuses a truncated stream', async () => {
    await server.sql(schemaOf('postgres'));
    const [before, all] = [await contents(), await buffer(outputOf(server, 'export', ['zstd']))];
    expect([await ask(server, 'packer'), all.toString('hex', 0, 4)]).toEqual(['zstd\n', '28b52ffd']);
    const upgraded = (stream: Buffer) => ask(server, 'import', ['zstd'], Readable.from([stream]));
    for (const bytes of [0, all.length - 1]) await expect(upgraded(all.subarray(0, bytes))).rejects.toThrow();
    await empty();
    await upgraded(all);
    expect(await contents()).toBe(before);
  });

  it('loads a dump that travels as zstd', async () => {
    await server.sql('CREATE TABLE kept AS SELECT 7');
    const packed = execFileSync('zstd', { input: await pgDump() });
    await empty();
    await ask(server, 'hold', ['ab']);
    await ask(server, 'stage', ['ab', 'plain', '0', 'zstd'], Readable.from([packed]));
    await ask(server, 'commit', ['ab']);
    expect(await server.sql('TABLE kept')).toBe('7');
  });

  it('fires no event trigger in the copy of an upgrade', async () => {
    const next = new LocalServer(engine);
    onTestFinished(() => next.stop());
    await next.start();
    await server.sql(`CREATE MATERIALIZED VIEW kept AS SELECT 1; CREATE TABLE changes (tag text);
      CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.changes VALUES (tg_tag); END';
      CREATE EVENT TRIGGER note ON ddl_command_end EXECUTE FUNCTION note()`);
    await ask(next, 'import', [], outputOf(server, 'export'));
    await next.sql('CREATE TABLE later ()');
    expect(await next.sql('SELECT tag FROM changes')).toBe('CREATE TABLE');
  });

  it('takes the jobs of pg_cron through a load and an upgrade', async () => {
    const [own, next] = [new LocalServer(engine), new LocalServer(engine)];
    for (const each of [own, next]) {
      onTestFinished(() => each.stop());
      await each.start(['--shared_preload_libraries=pg_cron', '--cron.database_name=app']);
      await until(() => each.sql("SELECT 1 FROM pg_stat_activity WHERE backend_type ~ 'pg_cron'"));
    }
    await own.sql("CREATE EXTENSION pg_cron; CREATE TABLE t (); SELECT cron.schedule('0 3 1 1 *', 'VACUUM')");
    await expect(own.load('CREATE TABLE t (); SELECT 1 / 0;')).rejects.toThrow('division');
    for (const format of ['plain', 'custom']) expect(await own.load(await own.dump(format))).toContain('pg_cron');
    expect(await own.sql('SELECT datname FROM pg_database WHERE oid > 16383')).toBe('app');
    await ask(next, 'import', [], outputOf(own, 'export'));
    expect(await next.sql('SELECT command, database FROM cron.job')).toBe('VACUUM|app');
  });
});

describe.each(installed(mariadb, mysql))('$title', (engine) => {
  const server = new LocalServer(engine);
  const empty = () => server.sql('DROP DATABASE app; CREATE DATABASE app', 'mysql');
  const contents = async () => `${gunzipSync(await server.dump('plain'))}`.replace(/^-- Dump completed.*/m, '');

  beforeAll(() => server.start().then(() => {}));
  beforeEach(empty);
  afterAll(() => server.stop());

  it('gets an equal database from our dump', async () => {
    await server.sql(schemaOf('mysql'));
    const [before, file] = [await contents(), await server.dump('plain')];
    await empty();
    for (const target of ['empty', 'filled'])
      expect([await server.load(file), await contents()], target).toEqual(['', before]);
    const used =
      await server.sql(`INSERT INTO invoices (customer) VALUES ('b'); INSERT INTO items (order_id, price) VALUES (7, 10);
      SELECT max(no), (SELECT price FROM all_totals), (SELECT note FROM orders) FROM invoices`);
    expect(used.split('\t')).toEqual([engine === mariadb ? '1001' : 'NULL', '28', 'Ä 😀 INTO `app`.`items`']);
  });

  it('gets an equal database from the usual dump of its tool, and from an upgrade', async () => {
    await server.sql(schemaOf('mysql'));
    const before = await contents();
    await server.load(await server.run(engine === mysql ? 'mysqldump' : 'mariadb-dump', '-u', 'root', '-RE', 'app'));
    const rights = await server.sql('SHOW GRANTS FOR app');
    const all = await buffer(outputOf(server, 'export', ['zstd']));
    await empty();
    await ask(server, 'import', ['zstd'], Readable.from([all]));
    expect([await contents(), await server.sql('SHOW GRANTS FOR app')]).toEqual([before, rights]);
  });

  it('loads a file that writes its database before each table', async () => {
    await server.load(`DROP SCHEMA IF EXISTS wind; CREATE SCHEMA IF NOT EXISTS \`wind\`;
      CREATE TABLE IF NOT EXISTS \`wind\`.\`a\` (id int PRIMARY KEY);
      CREATE TABLE wind.b (id int, FOREIGN KEY (id) REFERENCES wind.a (id)); CREATE INDEX i ON wind.b (id);
      INSERT INTO wind.a VALUES (1); CREATE VIEW wind.v AS SELECT wind.a.id FROM wind.a;`);
    expect(await server.sql('SELECT * FROM v')).toBe('1');
  });

  it('refuses a dump without tables, and one that needs another database', async () => {
    await expect(server.load(await server.dump('plain'))).rejects.toThrow('it creates no table');
    await expect(server.load('CREATE TABLE other.a (id int);')).rejects.toThrow('names another database');
  });
});

describe.each(installed(redis, valkey))('$title', (engine) => {
  const server = new LocalServer(engine);

  beforeAll(() => server.start(['--enable-debug-command', 'yes']).then(() => {}));
  afterAll(() => server.stop());

  it('refuses a dump without keys, and gets equal data from any other', async () => {
    const nothing = await server.dump('rdb');
    await server.sql(String.raw`set text "\x00ü" exat 4000000000
      rpush list a b
      sadd set a
      zadd sorted 1.5 a
      hset hash a b
      hexpireat hash 4000000001 fields 1 a
      xadd stream 1-1 a b
      xgroup create stream readers 0
      function load "#!lua name=own\nredis.register_function('one', function() return 1 end)"
      select 3
      pfadd counted a`);
    const contents = () =>
      server.sql(
        'debug digest\nexpiretime text\nhexpiretime hash fields 1 a\nxinfo groups stream\nfcall one 0\ndbsize',
      );
    const [before, file] = [await contents(), await server.dump('rdb')];
    await expect(server.load(nothing)).rejects.toThrow('it has no keys');
    await server.sql('flushall\nfunction flush\nset other 1');
    await server.load(file);
    expect([before, await contents()]).toEqual([expect.stringMatching(/4000000000.*readers.*\n1\n6$/s), before]);
    const all = await buffer(outputOf(server, 'export', ['zstd']));
    await server.sql('flushall\nfunction flush');
    await ask(server, 'import', ['zstd'], Readable.from([all]));
    expect(await contents()).toBe(before);
  });
});
