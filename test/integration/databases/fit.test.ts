// The comparison of PostgreSQL with its files. A changed record or catalog stands for files from another image.
import { readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ask } from '../../../src/agent/databases/server.ts';
import { fitCall, nextFit, type Occasion } from '../../../src/apps/databases/fit.ts';
import { postgres } from '../../../src/apps/databases/postgres.ts';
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

  it('are not admitted with rows that another sort order puts into the wrong partition', async () => {
    await server.sql(`CREATE COLLATION own FROM "C"; CREATE TABLE words (word text COLLATE own) PARTITION BY RANGE (word);
      CREATE TABLE capitals PARTITION OF words FOR VALUES FROM ('A') TO ('b'); INSERT INTO words VALUES ('Z')`);
    await ask(server, 'reindex', ['a']);
    await server.sql(
      `DELETE FROM pg_collation WHERE collname = 'own' RETURNING oid \\gset
      UPDATE pg_collation SET oid = :oid WHERE collname = 'en-x-icu'`,
    );
    await expect(ask(server, 'reindex', ['b'])).rejects.toThrow('rows of capitals belong to another partition');
    expect(await meet('b')).toMatchObject({ isAdmitted: false });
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

  it('accept a newer version of an extension, but no older one', async () => {
    await server.sql("CREATE EXTENSION citext VERSION '1.4'");
    expect(await meet('b')).toEqual(fits);
    await server.sql("UPDATE pg_extension SET extversion = '1.40' WHERE extname = 'citext'");
    expect(await meet('c')).toMatchObject(refused('citext 1.40, but this image has the older version'));
  });
});
