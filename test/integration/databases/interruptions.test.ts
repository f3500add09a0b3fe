// The steps of a load continue without their connection, so that another leader can ask for their result.
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ask } from '../../../src/features/databases/agent/server.ts';
import { mariadb, mysql } from '../../../src/features/databases/mysql.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

describe.each(installed(postgres, mariadb, mysql))('a load into $title', (engine) => {
  const server = new LocalServer(engine);
  const isPostgres = engine === postgres;
  const dump = (value: number) =>
    `CREATE TABLE t (a int); INSERT INTO t VALUES (${value}); CREATE VIEW v AS SELECT a FROM t;\n`;
  const sleep = (seconds: number) => `SELECT ${isPostgres ? 'pg_' : ''}sleep(${seconds});\n`;
  const state = async () => [
    await server.sql('SELECT a FROM v'),
    ...((await server.sql(isPostgres ? 'SELECT datname FROM pg_database' : 'SHOW DATABASES')).match(/stellwerk.*/g) ??
      []),
  ];

  beforeAll(() => server.start().then(() => {}));
  beforeEach(() => server.load(dump(1)));
  afterAll(() => server.stop());

  it('continues after the upload, and replaces the data only once', async () => {
    const token = await server.upload(sleep(1) + dump(2));
    expect(await ask(server, 'committing', [token])).toBe('');
    await Promise.all([1, 2].map(() => ask(server, 'commit', [token])));
    expect(await ask(server, 'committing', [token])).toBe('begun\n');
    await server.sql('UPDATE t SET a = a + 1');
    await ask(server, 'commit', [token]);
    expect(await state()).toEqual(['3']);
  });

  it('can be discarded during a long statement, and then not be committed', async () => {
    const token = await server.upload(dump(2) + sleep(600));
    await ask(server, 'discard', [token]);
    await expect(ask(server, 'commit', [token])).rejects.toThrow();
    expect(await state()).toEqual(['1']);
  });

  it('leaves nothing after a failure', async () => {
    await expect(server.load(`${dump(2)}SELECT * FROM missing;`)).rejects.toMatchObject({
      code: 1,
      message: expect.stringContaining('missing'),
    });
    expect(await state()).toEqual(['1']);
  });

  it('completes the replacement after the end of its connection', async () => {
    const [token, abort] = [await server.upload(dump(2)), new AbortController()];
    const [lock, activity] = isPostgres
      ? ["BEGIN; COMMENT ON DATABASE app IS '';", 'SELECT query FROM pg_stat_activity']
      : ['BEGIN; SELECT * FROM app.t;', 'SHOW PROCESSLIST'];
    const other = isPostgres ? 'postgres' : 'mysql';
    const sees = (word: string) =>
      until(async () => (await server.sql(activity, other)).includes(word), { limitMs: 60_000 });
    const blocking = server.sql(lock + sleep(600), other).catch(() => {});
    await sees('sleep(600)');
    const committing = ask({ ...server, signal: abort.signal }, 'commit', [token]);
    await sees('RENAME');
    abort.abort();
    await expect(committing).rejects.toThrow();
    const end = isPostgres
      ? "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep(600%'"
      : await server.sql(
          "SELECT CONCAT('KILL ', id) FROM information_schema.processlist WHERE info LIKE 'SELECT sleep%'",
          other,
        );
    await Promise.all([server.sql(end, other), blocking]);
    await ask(server, 'commit', [token]);
    expect(await state()).toEqual(['2']);
  });
});
