import { describe, expect, it } from 'vitest';
import { type DatabaseFacts, derivedRelease, type Release } from '../../src/apps/model/release.ts';
import { factsOfImage } from '../../src/features/databases/engines.ts';
import { loggedVolumeOf } from '../../src/features/databases/logged.ts';
import { presentRelease, releaseToStore, withOccasion } from '../../src/formats/release.ts';
import { NewerFormat } from '../../src/formats/table.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';

const stored = (more: Partial<Release> = {}): Release => ({ ...releaseOf('a'), format: 1, ...more });
const entry = { engine: 'postgres', version: '17', password: 'DB_PASSWORD' };
const withDatabase = (database: DatabaseFacts, volumes = ['db-17'], more: Partial<Release> = {}): Release =>
  stored({ processes: { db: processOf('b', { database, volumes }) }, ...more });

describe('a stored release', () => {
  it('stays the same object if it has the present format, or lacks nothing', () => {
    for (const release of [withDatabase(entry, ['db-17'], { format: 2, note: 'a (web UI)' }), stored()])
      expect(presentRelease(release)).toBe(release);
  });

  it('is refused by name if its format is newer', () =>
    expect(() => presentRelease({ format: 3 })).toThrow(new NewerFormat('release', 3)));

  it.each([[undefined], ['text'], [{ format: 'one' }], [{ format: 1, processes: { db: 1 }, storage: 2 }]])(
    'is left to the scheduler if it is malformed: %j',
    (value) => expect(presentRelease(value)).toBe(value),
  );

  it('keeps its number and all its fields, and is converted only once', () => {
    const release = { ...withDatabase(entry, ['db-17'], { note: 'secret A (web UI)' }), publicFolders: ['/'] };
    const before = structuredClone(release);
    const present = presentRelease(release);
    expect(present).toEqual({ ...before, occasion: { code: 'browser' }, storage: { 'db-17': { log: true } } });
    expect(release).toEqual(before);
    expect(presentRelease(present)).toBe(present);
  });

  it('passes neither its format, its occasion nor its obsolete fields on to a derived one', () => {
    const present = presentRelease({ ...stored({ note: 'secret A (web UI)' }), publicFolders: ['/'] });
    const derived = releaseToStore(derivedRelease(present, 'bob', 'secret B'));
    expect(derived).toStrictEqual({ ...stored(), format: 2, by: 'bob', note: 'secret B' });
  });
});

it.each([
  ['secret KEY (web UI)', { code: 'browser' }],
  ['db with PostgreSQL 17', { code: 'upgrade', database: 'db', engine: 'postgres', version: '17' }],
  ['my-db with its former MariaDB 11.4', { code: 'undo', database: 'my-db', engine: 'mariadb', version: '11.4' }],
  ['cache with Valkey', { code: 'upgrade', database: 'cache', engine: 'valkey' }],
  ['r3 with the present secrets', undefined],
  ['Test the shop with PostgreSQL 17', undefined],
])('the note %j of format 1 gives the occasion %j', (note, occasion) =>
  expect(withOccasion({ note }).occasion).toEqual(occasion),
);

describe('a process of format 1 without the facts of its database', () => {
  const factsIn = (pulled: string, volumes = ['data']) =>
    presentRelease(stored({ processes: { db: processOf('b', { pulled, volumes }) } })).processes.db?.database;

  it.each([
    ...['postgres:17.2-alpine', 'postgres', 'pgvector/pgvector:0.8.0-pg16', 'pgvector/pgvector:0.8.0'],
    ...['example.com:5000/mariadb:11.4.5-noble', 'mysql:8.4', 'redis:7.2', 'postgrest/postgrest:12'],
  ])('gets those of the image %s', (image) =>
    expect(factsIn(`${image}@sha256:00`) ?? null).toEqual(factsOfImage(image)),
  );

  it('gets none without a volume', () => expect(factsIn('postgres:17@sha256:00', [])).toBeUndefined());
});

describe('the mark of the log in format 1', () => {
  it.each<[DatabaseFacts, string[]]>([
    [entry, ['db-17']],
    [entry, ['db-17', 'db-17']],
    [entry, ['db-17', 'tablespace']],
    [{ ...entry, version: '12' }, ['db-17']],
    [{ ...entry, engine: 'mariadb' }, ['db-17']],
  ])('is added for %j with %j as a build adds it', (database, volumes) => {
    const volume = loggedVolumeOf(database, volumes);
    expect(presentRelease(withDatabase(database, volumes)).storage ?? null).toEqual(
      volume && { [volume]: { log: true } },
    );
  });

  it('is added for a service of Compose, but not for a process that is defined by hand', () => {
    const storageWith = (more: Partial<Release>) =>
      presentRelease(withDatabase({ engine: 'postgres', version: '17' }, ['data'], more)).storage;
    expect([storageWith({ source: 'compose' }), storageWith({})]).toEqual([{ data: { log: true } }, undefined]);
  });

  it.each([
    [{ copies: 2 }, { copies: 2, log: true }],
    [{ plain: true }, { plain: true }],
  ] as const)('makes %j into %j', (before, after) => {
    const { storage } = presentRelease(withDatabase(entry, ['db-17'], { storage: { 'db-17': before, files: {} } }));
    expect(storage).toEqual({ 'db-17': after, files: {} });
  });
});
