// The comparison of PostgreSQL with its files. A changed record or catalog stands for files from another image.
import { chmodSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ask } from '../../../src/features/databases/agent/server.ts';
import { fitCall, nextFit, type Occasion } from '../../../src/features/databases/fit.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

describe.each(installed(postgres))('the files of $title', { timeout: 120_000 }, (engine) => {
  let server: LocalServer;
  const record = () => join(server.data, 'stellwerk-needs');
  const recordOther = (library: RegExp) =>
    writeFileSync(record(), readFileSync(record(), 'utf8').replace(library, '$&0'));
  async function meet(image: string, occasion: Occasion = 'starts') {
    const program = await server.exec(null, fitCall(image, server.port, occasion));
    const [output, { code, errors }] = await Promise.all([text(program.output), program.ended]);
    expect(errors).toBe('');
    return nextFit({ isAdmitted: occasion === 'serves', pauseMs: null }, code, output, 0);
  }
  const fits = { isAdmitted: true, pauseMs: null };
  const refused = (words: string) => ({ isAdmitted: false, misfit: { text: expect.stringContaining(words) } });
  const withIcu = 'CREATE TABLE people (name text COLLATE "en-x-icu" PRIMARY KEY); INSERT INTO people VALUES (1)';

  beforeEach(async () => {
    server = new LocalServer(engine);
    await server.start();
    expect(await meet('a')).toEqual(fits);
  }, 120_000);
  afterEach(() => server.stop());

  it('need only the libraries that sort their indexes', async () => {
    recordOther(/order |ICU /g);
    expect(await meet('b')).toEqual(fits);
    await server.sql(withIcu);
    recordOther(/ICU /);
    expect(await meet('c')).toMatchObject(refused('were sorted by ICU 0'));
  });

  it('keep serving with a mismatch from before the first comparison, until it is repaired', async () => {
    await server.sql(
      `CREATE DATABASE "o'ld db" TEMPLATE template0 LOCALE 'C.utf8'; UPDATE pg_database SET datcollversion = '2.27' WHERE datname ~ 'ld db'`,
    );
    rmSync(record());
    expect(await meet('a')).toMatchObject(refused('version 2.27'));
    for (const occasion of ['serves', 'starts'] as const)
      expect(await meet('a', occasion)).toMatchObject({ isAdmitted: true, misfit: { code: 'other-collation' } });
    expect(await meet('b')).toMatchObject({ isAdmitted: false });
    await ask(server, 'reindex', ['a']);
    expect(await meet('a')).toEqual(fits);
  });

  it('get their indexes from the former image again after a rebuild has failed', async () => {
    const [unique, file] = ["WHERE indexrelid = 'people_pkey'::regclass", "SELECT pg_relation_filenode('people_pkey')"];
    await server.sql(
      `${withIcu}; UPDATE pg_index SET indisunique = false ${unique}; INSERT INTO people VALUES (1); UPDATE pg_index SET indisunique = true ${unique}`,
    );
    recordOther(/ICU /);
    await ask(server, 'permit', ['b']);
    expect(await meet('b')).toMatchObject(refused('could not create unique index "people_pkey"'));
    expect(await meet('b')).toMatchObject({ isAdmitted: false });
    const before = await server.sql(`DELETE FROM people; ${file}`);
    expect(await meet('a')).toEqual(fits);
    expect(await server.sql(file)).not.toBe(before);
  });

  it('get new indexes also for the text inside of JSON and composite values', async () => {
    await server.sql("CREATE DATABASE shop TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en'");
    await server.sql(
      `CREATE TYPE pair AS (a text); CREATE TYPE words AS RANGE (subtype = text);
      CREATE TABLE t (a jsonb UNIQUE, b pair UNIQUE, c words UNIQUE, d jsonb[] UNIQUE);
      INSERT INTO t SELECT to_jsonb(w), ROW(w)::pair, words(w, NULL), ARRAY[to_jsonb(w)] FROM generate_series(1, 500) n, text(n) w;
      UPDATE pg_database SET daticulocale = 'en-u-kn' WHERE datname = 'shop'`.replace(
        'daticulocale',
        await server.sql("SELECT attname FROM pg_attribute WHERE attname IN ('daticulocale', 'datlocale')"),
      ),
      'shop',
    );
    const counts = ['a', 'b', 'c', 'd'].map((key) => `count((SELECT 1 FROM t WHERE ${key} = own.${key}))`);
    const found = async () =>
      (await server.sql(`SET enable_seqscan = off; SELECT ${counts} FROM t AS own`, 'shop')).split('|');
    expect(await found()).not.toContain('500');
    await ask(server, 'reindex', ['a']);
    expect(await found()).toEqual(['500', '500', '500', '500']);
  });

  it('are not admitted if the server fails during the rebuild', async () => {
    await server.sql(`${withIcu}; CREATE FUNCTION slow(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT $1';
      CREATE INDEX ON people (slow(name));
      CREATE OR REPLACE FUNCTION slow(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT $1 FROM pg_sleep(600)'`);
    recordOther(/ICU /);
    const result = meet('b', 'first');
    const pid = await until(() => server.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), {
      limitMs: 60_000,
    });
    // The recovery of a small server would end too soon.
    await server.sql('ALTER DATABASE template1 ALLOW_CONNECTIONS false');
    process.kill(Number(pid), 'SIGKILL');
    expect(await result).toMatchObject(refused('its indexes cannot be rebuilt'));
  });

  it('are not admitted if their record cannot be written before the rebuild', async () => {
    await server.sql(withIcu);
    recordOther(/ICU /);
    chmodSync(record(), 0o400);
    expect(await meet('b', 'first')).toMatchObject(refused('its indexes cannot be rebuilt: could not open file'));
  });

  it.each([
    [
      'rows of capitals belong to another partition (database app)',
      `CREATE TABLE words (word text COLLATE own) PARTITION BY RANGE (word);
      CREATE TABLE capitals PARTITION OF words FOR VALUES FROM ('A') TO ('b')`,
    ],
    [
      'rows of words violate the constraint early (database app)',
      "CREATE TABLE words (word text COLLATE own CONSTRAINT early CHECK (word < 'b' AND word NOT LIKE '%$$'))",
    ],
  ])('are not admitted if in another sort order %s', async (message, tables) => {
    await server.sql(`CREATE COLLATION own FROM "C"; ${tables}; INSERT INTO words VALUES ('Z')`);
    await ask(server, 'reindex', ['a']);
    await server.sql(
      `DELETE FROM pg_collation WHERE collname = 'own' RETURNING oid \\gset
      UPDATE pg_collation SET oid = :oid WHERE collname = 'en-x-icu'`,
    );
    await expect(ask(server, 'reindex', ['b'])).rejects.toThrow(message);
    expect(await meet('b')).toMatchObject({ isAdmitted: false });
  });

  it('are rebuilt although a constraint that depends on the time no longer holds', async () => {
    await server.sql(`CREATE TABLE tasks (state text COLLATE "en-x-icu", due timestamptz,
      CHECK (state = 'done' OR due > now()), CHECK (state = 'done' OR due > CURRENT_TIMESTAMP));
      INSERT INTO tasks VALUES ('open', now() + '1 ms'); SELECT pg_sleep(0.01)`);
    await ask(server, 'reindex', ['a']);
    expect(await meet('a')).toMatchObject({ isAdmitted: true });
  });

  it('are rebuilt for a first release and for the return from it, but not for an old permit', async () => {
    await server.sql(withIcu);
    for (const [image, occasion] of [
      ['b', 'first'],
      ['a', 'starts'],
    ] as const) {
      recordOther(/ICU /);
      expect(await meet(image, occasion)).toEqual(fits);
    }
    recordOther(/ICU /);
    utimesSync(record(), 0, 0);
    expect(await meet('b')).toMatchObject({ isAdmitted: false });
  });

  it('of version 9 are left alone by a rebuild', async () => {
    await server.sql("UPDATE pg_proc SET proname = 'later' WHERE proname = 'pg_collation_actual_version'", 'template1');
    await expect(ask(server, 'reindex', ['a'])).rejects.toThrow('needs PostgreSQL 10');
    expect(await meet('a')).toEqual(fits);
  });

  it('accept a newer version of an extension, but no older one', async () => {
    await server.sql("CREATE EXTENSION citext VERSION '1.4'");
    expect(await meet('b')).toEqual(fits);
    await server.sql("UPDATE pg_extension SET extversion = '1.40' WHERE extname = 'citext'");
    expect(await meet('c')).toMatchObject(refused('citext 1.40, but this image has the older version'));
  });
});
