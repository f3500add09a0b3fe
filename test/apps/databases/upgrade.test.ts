import { describe, expect, it } from 'vitest';
import type { Release } from '../../../src/apps/model/release.ts';
import { databaseAndWords } from '../../../src/features/databases/command/select.ts';
import { countDifferences, countsIn } from '../../../src/features/databases/counts.ts';
import { factsOfImage, startsServer } from '../../../src/features/databases/engines.ts';
import { databasesOf } from '../../../src/features/databases/of-release.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import {
  copiedVolumes,
  copiesOf,
  isUpgradeOf,
  partialCopies,
  spaceShortage,
  switchMarks,
  wasUndone,
  withDatabaseOf,
} from '../../../src/features/databases/upgrade.ts';
import { entriesWithOtherImages, versionRefusal } from '../../../src/features/databases/versions.ts';
import { processOf, programOf, releaseOf } from '../../support/model-cluster.ts';

const withImage = (pulled: string) => ({
  processes: {
    db: processOf('a', { pulled, volumes: ['data'], database: factsOfImage(pulled) ?? { engine: 'none' } }),
  },
});

it.each([
  ['postgres:17.2-alpine@sha256:00', 'postgres', '17'],
  ['pgvector/pgvector:0.8.0-pg16', 'postgres', '16'],
  ['postgis/postgis:17-3.5', 'postgres', '17'],
  ['example.com:5000/mariadb:11.4.5-noble', 'mariadb', '11.4'],
  ['postgres:latest', 'postgres', undefined],
  ['postgrest/postgrest:12', undefined, undefined],
])('the image %s has the engine %s and the version %s', (image, engine, version) => {
  const facts = factsOfImage(image);
  expect([facts?.engine, facts?.version]).toEqual([engine, version]);
});

it.each([
  ['', true],
  ['-c fsync=off', true],
  ['postgres -c fsync=off', true],
  ['bash -c chown 70 /certs/key && exec docker-entrypoint.sh postgres', true],
  ['sh -c pg_dump -h postgres -U postgres > /backups/a', false],
  ['sh -c exec docker-entrypoint.sh -c fsync=off', true],
  ['gosu postgres postgres -c fsync=off', true],
  ['/start.sh', false],
  ['sleep infinity', false],
])('the command %j starts the server: %s', (line, starts) => expect(startsServer(postgres, line)).toBe(starts));

it.each([
  ['/start.sh', '/var/lib/postgresql/data', true],
  ['/start.sh', '/var/lib/postgresql', true],
  ['sleep 5; exec /start.sh', '/var/lib/postgresql/data', true],
  ['sh -c until pg_isready -h primary; do sleep 1; done; /start.sh', '/var/lib/postgresql/data', true],
  ['pg_ctl start && tail -f /dev/null', '/var/lib/postgresql/data', true],
  ['/backup.sh', '/var/lib/postgresql/backups', false],
  ['/bin/sh -c tar -c /var/lib/postgresql 2>&1 | gzip > /b/a.gz', '/var/lib/postgresql/data', false],
  ['sh -c while :; do pg_basebackup -D /b; done', '/var/lib/postgresql/data', false],
  ['sleep infinity', '/var/lib/postgresql/data', false],
])('the command %j with a volume at %s starts the server: %s', (line, point, starts) =>
  expect(startsServer(postgres, line, [point])).toBe(starts),
);

describe('a deployment over a database with data', () => {
  const refusal = (from: string, to: string, filled = ['data']) =>
    versionRefusal('shop', withImage(from), withImage(to), filled);

  it.each([
    ['postgres:16', 'postgres:17', 'stellwerk db upgrade shop/db\n'],
    ['postgres:17', 'postgres:16', '--undo'],
    ['mysql:8.0', 'mysql:8.4', 'stellwerk db upgrade shop/db\n'],
    ['mysql:8.0', 'mariadb:11', 'another name'],
    ['redis:8', 'redis:7', 'Write the version 8'],
  ])('is refused from %s to %s', (from, to, advice) => expect(refusal(from, to)).toContain(advice));

  it.each([
    ['postgres:17.1', 'postgres:17.2-alpine'],
    ['postgres:17', 'pgvector/pgvector:pg17'],
    ['mariadb:11', 'mariadb:11.4'],
    ['redis:7', 'valkey/valkey:8'],
  ])('is allowed from %s to %s', (from, to) => expect(refusal(from, to)).toBeNull());

  it.each([
    ['data', 'POSTGRES_USER, POSTGRES_DB'],
    ['db-17', 'stellwerk db dump shop/db'],
  ])('is refused if it becomes an entry of databases with the volume %s', (volume, advice) => {
    const db = processOf('a', {
      volumes: [volume],
      database: { engine: 'postgres', version: '17', password: 'DB_PASSWORD' },
    });
    expect(versionRefusal('shop', withImage('postgres:17'), { processes: { db } }, ['data'])).toContain(advice);
  });

  it('is refused if an entry of databases becomes a process without its volume', () => {
    const database = { engine: 'postgres', version: '17', password: 'DB_PASSWORD' };
    const old = { processes: { db: processOf('a', { volumes: ['db-17'], database }) } };
    expect(versionRefusal('shop', old, withImage('postgres:17'), ['db-17'])).toContain('would start empty');
  });

  it('is allowed while the volume does not exist', () => expect(refusal('postgres:16', 'postgres:17', [])).toBeNull());
});

it('the release of an upgrade takes only the database, and the programs with its volume', () => {
  const of = (image: string, volume: string, copies: number) =>
    releaseOf(image, {
      processes: { web: processOf(image), db: processOf(image, { volumes: [volume] }) },
      jobs: {
        size: { ...programOf(image), at: '@daily', volumes: [volume] },
        mail: { ...programOf(image), at: '@daily' },
      },
      storage: { [volume]: { copies }, files: { copies } },
      secrets: { DB_PASSWORD: image },
    });
  const [old, source] = [of('old', 'db-17', 1), of('new', 'db-18', 2)];
  expect(withDatabaseOf(old, source, 'db')).toEqual({
    ...old,
    processes: { ...old.processes, db: source.processes.db },
    jobs: { ...old.jobs, size: source.jobs.size },
    storage: { files: { copies: 1 }, 'db-18': { copies: 2 } },
  });
  expect(() => withDatabaseOf(old, { ...source, jobs: old.jobs }, 'db')).toThrow('size would keep the volume "db-17"');
});

describe('the reversal of an upgrade', () => {
  const of = (version: string, volume: string, password?: string) => {
    const database = { engine: 'postgres', version, ...(password && { password }) };
    return databasesOf(releaseOf('a', { processes: { db: processOf('a', { volumes: [volume], database }) } }))[0]!;
  };

  it('returns to an older version with its own volume', () => {
    expect(isUpgradeOf(of('16', 'old'), of('17', 'new'))).toBe(true);
    expect(isUpgradeOf(of('17', 'new'), of('16', 'old'))).toBe(false);
    expect(isUpgradeOf(of('16', 'data'), of('17', 'data'))).toBe(false);
  });

  it('returns to the same version only from an upgrade', () => {
    const [earlier, now] = [of('17', 'old'), of('17', 'new')];
    expect([isUpgradeOf(earlier, now, true), isUpgradeOf(earlier, now, false)]).toEqual([true, false]);
  });

  it('knows the last switch, also behind later releases', () => {
    const now = of('17', 'new');
    const marked = (code: 'upgrade' | 'undo', database = now) => ({ occasion: switchMarks(code, database)[1] });
    const [up, back, other] = [marked('upgrade'), marked('undo'), marked('undo', of('16', 'old'))];
    expect([[{}, back, up], [other, up, back], []].map((releases) => wasUndone(now, releases))).toEqual([
      true,
      false,
      false,
    ]);
  });

  it('does not turn an entry of databases back into a process', () =>
    expect(isUpgradeOf(of('16', 'data'), of('17', 'db-17', 'DB_PASSWORD'))).toBe(false));
});

it('an upgrade waits for the reachable copies that lack a part of the import', () => {
  const db = processOf('a', { volumes: ['db-18'], database: { engine: 'postgres', version: '18' } });
  const release = releaseOf('a', { processes: { db } });
  const copies = [
    { host: 'whole', state: 'current', upTo: 100 },
    { host: 'partial', state: 'current', upTo: 99 },
    { host: 'empty', state: 'new', upTo: null },
    { host: 'lost', state: 'lost', upTo: 50 },
  ];
  const storage = ['db-17', 'db-18'].map((name) => ({ name, copies })) as never;
  const awaited = (each: Release) =>
    partialCopies(copiesOf({ storage }, copiedVolumes(each, databasesOf(each)[0]!)), 100);
  expect(awaited(release)).toEqual(['partial', 'empty']);
  expect(awaited({ ...release, storage: { 'db-18': { copies: 0 } } })).toEqual([]);
});

it.each([
  ['17@sha256:a', []],
  ['17@sha256:b', ['db']],
  ['16@sha256:b', ['db']],
  ['17.5@sha256:b', []],
])('a promotion of postgres:%s over 17@sha256:a is outdated for %j', (image, names) => {
  const of = (tag: string) => {
    const database = { engine: 'postgres', version: tag.slice(0, 2), password: 'DB_PASSWORD' };
    return { processes: { db: processOf('a', { pulled: `postgres:${tag}`, database }) } };
  };
  expect(entriesWithOtherImages(of('17@sha256:a'), of(image))).toEqual(names);
});

it.each([
  ['-- get key', [undefined, 'get', 'key']],
  ['cache -- get key', ['cache', 'get', 'key']],
  ['cache', ['cache']],
  ['-- a -- b', [undefined, 'a', '--', 'b']],
])('db console %s has the name and words %j', (line, expected) => {
  const argv = line.split(' ');
  const words = argv.filter((_, index) => index !== argv.indexOf('--'));
  expect(databaseAndWords(words, ['db', 'console', ...argv])).toEqual(expected);
});

it('an upgrade needs space for the data and its log', () => {
  expect([spaceShortage('1000\n2200\n', 'web1'), spaceShortage('1000\n', 'web1')]).toEqual([
    null,
    'the free space on web1 is unknown',
  ]);
  expect(spaceShortage('1000\n2100\n', 'web1', 2 ** 20)).toBeNull();
  expect(spaceShortage('1000\n2100\n', 'web1')).toContain('needs about 2.1 MiB on web1');
});

it('a missing table or row is a difference', () => {
  expect(countDifferences(countsIn('a\t1\nb c\t2\nd\t0\n'), countsIn('b c\t1\na\t1\n'))).toEqual([
    'b c: 2 rows before, 1 row in the copy',
    'd: 0 rows before, no such table in the copy',
  ]);
});
