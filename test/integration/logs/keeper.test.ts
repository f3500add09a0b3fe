// The keeper's work on the log of a real PostgreSQL. Its segments have 1 MiB, so that it recycles them often.
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import type { SnapshotLog } from '../../../src/apps/storage/model/log-api.ts';
import { mountPool, spaceOf } from '../../../src/apps/storage/pool/pool.ts';
import { lowBytes } from '../../../src/apps/storage/pool/space.ts';
import { logsFolderOf } from '../../../src/lithos/volumes/pool.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';
import { Database, postgresObstacle } from './database.ts';

const obstacle = poolsObstacle() ?? postgresObstacle;
const volume = 'shop/db';

describe.skipIf(skipped(obstacle === null, 'the log of a volume', obstacle ?? ''))(
  'a log',
  { timeout: 400_000 },
  () => {
    let hosts: LocalHost[];
    let databases: Database[];
    let [host, db] = [] as unknown as [LocalHost, Database];
    let generation: number;

    async function newHost(data?: string): Promise<[LocalHost, Database]> {
      const made = new LocalHost(2 ** 30 + hosts.length * 2 ** 20);
      hosts.push(made);
      await made.start({ bytes: 2 ** 30 });
      databases.push(new Database(made, volume, data));
      return [made, databases.at(-1) as Database];
    }

    async function begin(place: 'inside' | 'outside', data?: string): Promise<void> {
      [host, db] = await newHost(data);
      await db.create();
      await db.start();
      await db.sql('CREATE TABLE orders (id serial PRIMARY KEY, note text)');
      await host.keeper.keepLog(volume);
      if (place === 'inside') return;
      await db.stop();
      expect(await host.keeper.moveLog(volume, { containers: [] })).toBe(true);
      await db.start();
    }

    const insert = (rows: number) =>
      db.sql(`INSERT INTO orders (note) SELECT repeat(md5(id::text), 8) FROM generate_series(1, ${rows}) id`);
    const count = async (on = db) => Number(await on.sql('SELECT count(*) FROM orders'));
    const kept = async (on = host) => (await on.keeper.list()).volumes[volume];
    const rewound = async (atMs: number, on = host) =>
      (await on.keeper.rewind(volume, { atMs, label: randomUUID() })).snapshot;

    /** Writes about 1.5 segments in each round, as under a keeper that runs. */
    async function write(rounds: number): Promise<void> {
      for (let round = 0; round < rounds; round++) {
        await insert(4000);
        await host.local.logs.follow();
      }
    }

    async function startOn(snapshot: string, on = db): Promise<void> {
      await on.stop('SIGQUIT');
      await on.host.keeper.promote(volume, { snapshot, id: 'db', generation: ++generation });
      await on.start();
    }

    async function copy(to: LocalHost, meta: Snapshot, parent?: Snapshot): Promise<number> {
      const base = parent && { parent: parent.id };
      const stream = await buffer(await host.keeper.send(volume, { snapshot: meta.id, ...base }));
      await to.keeper.receive(volume, { meta, ...base }, Readable.from([stream]));
      to.local.logs.review();
      await to.local.logs.follow();
      return stream.length;
    }

    const logSince = async ({ log }: Snapshot) =>
      buffer(await host.keeper.sendLog(volume, { ...(log as SnapshotLog), from: log?.end ?? 0 }));
    const replayed = ({ id }: Snapshot, bytes: Buffer, more = {}) =>
      host.keeper.replay(volume, { snapshot: id, label: randomUUID(), ...more }, Readable.from([bytes]));

    beforeEach(() => {
      [hosts, databases, generation] = [[], [], 1];
    });
    afterEach(async () => {
      for (const each of databases) await each.stop('SIGQUIT');
      for (const each of hosts) each.stop();
    });

    it.each(['inside', 'outside'] as const)(
      'returns to the moment before DROP TABLE, and further, if it is %s the pool',
      async (place) => {
        await begin(place);
        // The keeper of this test looks only between the statements.
        db.keptMebibytes = 16;
        await db.stop();
        await db.start();
        await write(3);
        const early = await db.now();
        await write(6);
        await db.sql('CREATE DATABASE other');
        await host.local.logs.follow();
        await db.stop('SIGQUIT');
        await db.start();
        // One record that is longer than a segment.
        await db.sql("SELECT pg_logical_emit_message(true, 'big', repeat('x', 2500000))", 'SELECT pg_switch_wal()');
        await write(1);
        const beforeDrop = await db.now();
        await db.sql('DROP DATABASE other', 'DROP TABLE orders');
        const afterDrop = await db.now();

        await startOn(await rewound(beforeDrop));
        expect(await count()).toBe(40_000);
        expect(await db.client('psql', '-XAt', '-d', 'other', '-c', 'SELECT 1')).toBe('1');
        await db.client('pg_amcheck', '--all', '--install-missing', '--heapallindexed');
        await insert(1);
        const inSecond = await db.now();
        await insert(1);

        const [first, second, third] = [await rewound(early), await rewound(inSecond), await rewound(afterDrop)];
        await startOn(first);
        expect(await count()).toBe(12_000);
        await startOn(second);
        expect(await count()).toBe(40_001);
        await startOn(third);
        await expect(count()).rejects.toThrow('does not exist');
        await expect(rewound(early - 3_600_000)).rejects.toMatchObject({ code: 'missing' });
        await expect(rewound(Date.now() + 60_000)).rejects.toMatchObject({ code: 'missing' });
        expect(readdirSync(host.path('shop'))).toEqual(['.db.volume', 'db']);
      },
    );

    it('gives each snapshot and each copy all commits before it, under load', async () => {
      await begin('outside', '18/docker');
      const [other, there] = await newHost('18/docker');
      const script = `${host.dir}/load.sql`;
      writeFileSync(script, 'INSERT INTO orders (note) SELECT repeat(md5(id::text), 8) FROM generate_series(1, 5) id;');
      const load = db.client('pgbench', '-n', '-c', '2', '-R', '400', '-T', '600', '-f', script).catch(() => {});
      const taken: [Snapshot, number][] = [];
      for (let round = 0; round < 8; round++) {
        const rows = await until(async () => (await count()) > (taken.at(-1)?.[1] ?? 0) + 1500 && count(), {
          limitMs: 60_000,
        });
        const snapshot = await host.snapshot(volume);
        await copy(other, snapshot, taken.at(-1)?.[0]);
        taken.push([snapshot, rows]);
      }
      await db.stop();
      await load;
      for (const [{ id }, rows] of taken) {
        expect(
          readdirSync(other.dataOf(volume, id, '18/docker/pg_wal')).filter((name) => !/^0000/.test(name)),
        ).not.toContain('.mirror');
        await startOn(id, there);
        expect(await count(there)).toBeGreaterThanOrEqual(rows);
        await there.client('pg_amcheck', '--install-missing', '--heapallindexed');
      }
    });

    it('counts a commit as a change, sends little for it, and takes no snapshot of an idle database', async () => {
      await begin('outside');
      const [other, there] = await newHost();
      await write(1);
      await db.sql('CHECKPOINT');
      const idle = await until(async () => {
        const { id } = await host.snapshot(volume);
        const again = await host.snapshot(volume);
        return again.id === id && again;
      });
      await copy(other, idle);
      await insert(1);
      const between = await db.now();
      await insert(1);
      expect((await kept())?.live?.changed).toBe(true);
      expect(await copy(other, await host.snapshot(volume), idle)).toBeLessThan(100_000);
      await startOn(await rewound(between, other), there);
      expect(await count(there)).toBe(4001);
    });

    it('replays a stream on the snapshot of a server that was shut down, and refuses a gap or damage', async () => {
      await begin('outside');
      await db.stop();
      const base = await host.snapshot(volume);
      expect(await logSince(base)).toHaveLength(0);
      await db.start();
      await write(2);
      const between = await db.now();
      await write(5);
      const log = await logSince(base);
      const damaged = Buffer.from(log);
      damaged.writeUInt32BE(~damaged.readUInt32BE(2_000_000) >>> 0, 2_000_000);
      await expect(replayed(base, damaged)).rejects.toMatchObject({ code: 'missing' });
      await expect(replayed(base, log.subarray(12 + log.readUInt32BE(8)))).rejects.toMatchObject({ code: 'missing' });
      await expect(replayed(base, log.subarray(0, -5))).rejects.toThrow('cut off');
      await expect(replayed(await host.snapshot(volume), log, { untilMs: between })).rejects.toMatchObject({
        code: 'conflict',
      });

      const imported = await host.keeper.import(
        volume,
        {},
        (await host.keeper.export(volume, { snapshot: base.id })).stream,
      );
      const [whole, part] = [
        await replayed(base, log, { continues: true }),
        await replayed(imported, log, { untilMs: between }),
      ];
      expect(part.lastCommitMs).toBeLessThanOrEqual(between);
      await startOn(whole.snapshot);
      expect(await count()).toBe(28_000);
      await startOn(part.snapshot);
      expect(await count()).toBe(8000);
    });

    it('shows a gap in its ranges, keeps the snapshots beside it, and forgets what is older than a week', async () => {
      await begin('inside');
      await write(2);
      const [early] = [await db.now(), await host.snapshot(volume)];
      const missed = await insert(10).then(() => db.now());
      for (let round = 0; round < 4; round++) await insert(20_000).then(() => db.sql('CHECKPOINT'));
      await host.snapshot(volume);
      await write(2);
      await host.snapshot(volume);
      await db.stop();
      await host.local.logs.follow();
      host.aheadMs = 3 * 86_400_000;
      await host.local.upkeep.round();
      await host.local.logs.tidy();
      expect((await kept())?.log?.ranges).toMatchObject([{}, { isOpen: true }]);
      await expect(rewound(missed)).rejects.toMatchObject({ code: 'missing' });
      const { snapshot } = await host.keeper.rewind(volume, { atMs: early, label: 'early' });
      expect((await host.keeper.rewind(volume, { atMs: early, label: 'early' })).snapshot).toBe(snapshot);

      host.aheadMs = 11 * 86_400_000;
      for (let round = 0; round < 2; round++) await host.local.upkeep.round();
      await host.local.logs.tidy();
      expect((await kept())?.log).toMatchObject({ bytes: 0, ranges: [{ isOpen: true }] });
    });

    it('is mounted again after a boot, and keeps a server without it from starting', async () => {
      await begin('outside');
      await write(1);
      await host.snapshot(volume);
      await write(1);
      await db.stop('SIGQUIT');
      execFileSync('umount', [host.path(volume, 'pg_wal')]);
      await expect(db.start()).rejects.toThrow('could not locate a valid checkpoint record');
      expect(await mountPool(host.root)).toEqual([]);
      await db.start();
      expect(await count()).toBe(8000);
    });

    it('follows a rename, an export, a removal and its return to the pool', async () => {
      await begin('outside');
      await write(1);
      await db.stop('SIGQUIT');
      await host.keeper.rename(volume, 'shop/other');
      const exported = await buffer((await host.keeper.export('shop/other')).stream);
      await host.keeper.rename('shop/other', volume);
      expect((await kept())?.live?.log?.place).toBe('outside');
      await host.keeper.remove(volume);
      expect(readdirSync(logsFolderOf(host.root))).toEqual([]);
      await host.keeper.unremove(volume);
      await db.start();
      expect(await count()).toBe(4000);

      await startOn((await host.keeper.import(volume, {}, Readable.from([exported]))).id);
      await host.keeper.keepLog(volume);
      await db.stop();
      await host.keeper.moveLog(volume, { containers: [] });
      await db.start();
      await insert(1);
      await db.stop('SIGQUIT');
      expect(await host.keeper.returnLogs()).toEqual([]);
      expect(statSync(host.path(volume, 'pg_wal')).dev).toBe(statSync(host.path(volume)).dev);
      expect([
        existsSync(host.path(volume, 'pg_wal/.mirror')),
        await host.keeper.moveLog(volume, { containers: [] }),
      ]).toEqual([false, false]);
      await db.start();
      expect(await count()).toBe(4001);
    });

    it('gets into the snapshot of a volume that is at its limit', async () => {
      await begin('outside');
      await host.keeper.limit(volume, 64 * 2 ** 20);
      await host.snapshot(volume);
      await write(1);
      execFileSync('btrfs', ['quota', 'rescan', '-w', host.root]);
      expect(() =>
        host.sh(volume, 'while dd if=/dev/urandom bs=256k count=1 conv=fsync >> filler; do :; done; false'),
      ).toThrow('quota');
      await db.sql("SELECT pg_logical_emit_message(true, 'big', repeat('x', 2500000))");
      const { id } = await host.snapshot(volume);
      await host.keeper.limit(volume, null);
      await startOn(id);
      expect(await count()).toBe(4000);
    });

    it('keeps its past when a backup of the same log is imported', async () => {
      await begin('inside');
      db.keptMebibytes = 8;
      await db.stop();
      await db.start();
      await write(1);
      const source = await host.snapshot(volume);
      const between = await db.now();
      for (let round = 0; round < 2; round++) await write(3).then(() => db.sql('CHECKPOINT'));
      await host.snapshot(volume);
      await host.local.logs.follow();
      const before = (await kept())?.log;
      const { meta, stream } = await host.keeper.export(volume, { snapshot: source.id });
      await host.keeper.import(volume, { meta: { ...meta, id: 'backup-0123456789abcdef', reason: 'import' } }, stream);
      await host.local.logs.follow();
      expect((await kept())?.log).toEqual(before);
      await startOn(await rewound(between));
      expect(await count()).toBe(4000);
    });

    it('is listed and archived after a jump to a far position', async () => {
      await begin('inside');
      await db.stop();
      await host.snapshot(volume);
      db.program('pg_resetwal', '-l', '000000010010000000000000', '.');
      await db.start();
      await db.stop();
      const { log } = await host.snapshot(volume);
      expect(log?.end).toBeGreaterThan(2 ** 52);
      await host.local.logs.follow();
      expect(await kept()).not.toHaveProperty('problem');
      expect((await kept())?.log?.ranges).toHaveLength(2);
    });

    it('is described although a file claims a far position', async () => {
      await begin('inside');
      await db.stop();
      const own = readdirSync(host.path(volume, 'pg_wal')).sort()[0] ?? '';
      const head = readFileSync(host.path(volume, 'pg_wal', own)).subarray(0, 40);
      head.writeBigUInt64LE(2n ** 52n, 8);
      writeFileSync(host.path(volume, 'pg_wal/000000010010000000000000'), head);
      expect((await host.snapshot(volume)).log?.end).toBeLessThan(2 ** 32);
    });

    it('gives up its oldest past in a full pool, and says so', async () => {
      await begin('outside');
      db.keptMebibytes = 16;
      await db.stop();
      await db.start();
      const noise =
        "SELECT pg_logical_emit_message(true, 'x', string_agg(sha512(random()::text::bytea), '')) FROM generate_series(1, 150000)";
      for (let round = 0; round < 8; round++) await db.sql(noise).then(() => host.local.logs.follow());
      await db.sql('CHECKPOINT');
      await host.snapshot(volume);
      const before = (await kept())?.log;
      expect(before).toMatchObject({ ranges: [{ isOpen: true }] });
      const space = spaceOf(host.root);
      await host.create(
        'shop/files',
        `fallocate -l ${Math.floor(space.freeBytes - lowBytes(space)) + 10 * 2 ** 20} filler`,
      );
      await host.local.giveWay();
      const after = (await kept())?.log;
      expect(after?.bytes).toBeLessThan(before?.bytes ?? 0);
      expect(after?.shortenedAtMs).toBeDefined();
      expect(after?.ranges.at(-1)?.fromMs).toBeGreaterThan(before?.ranges[0]?.fromMs ?? 0);
      await write(1);
    });

    it('offers no times if the server does not log all changes', async () => {
      await begin('inside');
      await db.stop();
      const base = await host.snapshot(volume);
      await db.start('wal_level=minimal', 'max_wal_senders=0');
      await insert(1);
      expect((await host.snapshot(volume)).log).toBeUndefined();
      await db.stop();
      await db.start();
      await expect(logSince(base)).rejects.toMatchObject({ code: 'missing' });
    });
  },
);
