// The result of a load lacks whatever is written during it, so no such write may be acknowledged.
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ask } from '../../../src/features/databases/agent/server.ts';
import { mariadb, mysql } from '../../../src/features/databases/mysql.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { redis, valkey } from '../../../src/features/databases/redis.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

describe.each(installed(postgres, mariadb, mysql, redis, valkey))('during a load into $title', (engine) => {
  const server = new LocalServer(engine);
  const { family } = engine;
  let dump: Buffer;

  /** Whether the server has acknowledged it. The app of MySQL has its own account. */
  function write(value: number): Promise<boolean> {
    const insert = `BEGIN${family === 'postgres' ? ' READ WRITE' : ''}; INSERT INTO t VALUES (${value}); COMMIT;`;
    const answer =
      family === 'mysql'
        ? server.run(engine.name, '-h127.0.0.1', '-uapp', '-psecret', 'app', '-e', insert).then(String)
        : server.sql(family === 'redis' ? `SADD t ${value}` : insert);
    return answer.then(
      (text) => family !== 'redis' || text === '1',
      () => false,
    );
  }
  const rows = async () =>
    (await server.sql(family === 'redis' ? 'SMEMBERS t' : 'SELECT a FROM t')).split('\n').map(Number);

  beforeAll(async () => {
    await server.start();
    if (family !== 'redis') await server.sql('CREATE TABLE t (a int)');
    await write(0);
    dump = await server.dump(family === 'redis' ? 'rdb' : 'plain');
  });
  beforeEach(() => server.load(dump));
  afterAll(() => server.stop());

  it('answers reads, refuses writes, and accepts them again after the commit', async () => {
    const token = await server.upload(dump);
    await ask(server, 'staged', [token]);
    expect([await write(1), await rows()]).toEqual([false, [0]]);
    await ask(server, 'commit', [token]);
    expect([await write(2), await rows()]).toEqual([true, [0, 2]]);
  });

  it('keeps each write that it acknowledges around the swap', async () => {
    const token = await server.upload(dump);
    await ask(server, 'staged', [token]);
    const acknowledged: number[] = [];
    let [next, isDone] = [1, false];
    const writers = [1, 2, 3].map(async () => {
      while (!isDone) {
        const value = next++;
        if (await write(value)) acknowledged.push(value);
      }
    });
    await ask(server, 'commit', [token]);
    await until(() => acknowledged.length > 0);
    isDone = true;
    await Promise.all(writers);
    expect(await rows()).toEqual(expect.arrayContaining(acknowledged));
  });

  it('accepts writes again after a load that was discarded', async () => {
    const token = await server.upload(dump);
    await ask(server, 'staged', [token]);
    await ask(server, 'discard', [token]);
    expect(await write(1)).toBe(true);
  });

  it('accepts writes again after a load that has failed, also if nobody discards it', async () => {
    const broken =
      family === 'redis' ? gunzipSync(dump).subarray(0, -12) : 'CREATE TABLE u (a int); SELECT * FROM missing;';
    await expect(ask(server, 'staged', [await server.upload(broken)])).rejects.toThrow();
    await until(() => write(1));
  });
});
