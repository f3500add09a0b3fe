import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { mebibyte } from '../../../src/features/databases/engine.ts';
import { mariadb, mysql } from '../../../src/features/databases/mysql.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { redis, valkey } from '../../../src/features/databases/redis.ts';
import { installed, LocalServer } from './local-server.ts';

describe('a load that does not fit', () => {
  it.each(installed(postgres, mariadb, mysql))('is stopped before the volume of $title is full', async (engine) => {
    const server = new LocalServer(engine);
    onTestFinished(() => server.stop());
    await server.start([], '400M');
    await server.load('CREATE TABLE kept (a int); INSERT INTO kept VALUES (1);');
    const huge = `CREATE TABLE big AS SELECT repeat('x', 1000) AS a; ${'INSERT INTO big SELECT * FROM big;'.repeat(20)}`;
    await expect(server.load(huge, 300 * mebibyte)).rejects.toThrow(
      /^it needs more .* had needed [1-9]\d+ MiB .* limit of 300 MiB/,
    );
    await expect(server.load(huge)).rejects.toThrow(/^it needs more .* stellwerk hosts disk$/);
    expect(await server.sql('INSERT INTO kept VALUES (2); SELECT sum(a) FROM kept')).toBe('3');
    await server.load('CREATE TABLE small (a int);');
  });

  it.each(installed(redis, valkey))('is refused if $title could not write its log', async (engine) => {
    const server = new LocalServer(engine);
    onTestFinished(() => server.stop());
    await server.start([], '4M');
    await server.sql(`set big ${randomBytes(mebibyte / 2).toString('hex')}`);
    await expect(server.load(await server.dump('rdb'))).rejects.toThrow(
      /^it needs more .* had needed 2 MiB .* stellwerk hosts disk$/,
    );
    expect([await server.sql('set more 1'), readdirSync(server.data)]).toEqual(['OK', ['appendonlydir']]);
  });
});
