// A log outside the pool: its moves, its limits, and what a container or a crash can do to them.
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { deleteTree, describeSubvolume } from '../../../src/apps/storage/pool/btrfs.ts';
import { within } from '../../../src/apps/storage/pool/log/files.ts';
import { bindLog, prepare, removeWithLog, withMirror } from '../../../src/apps/storage/pool/log/outside.ts';
import { spaceOf } from '../../../src/apps/storage/pool/pool.ts';
import { calmMs, floorBytes } from '../../../src/apps/storage/pool/space.ts';
import { diskOf, reserveBytes } from '../../../src/base/disk-budget.ts';
import { logsFolderOf } from '../../../src/lithos/volumes/pool.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { Database, postgresObstacle } from './database.ts';

/** A data folder in it is one level beyond the search. */
const tooDeep = 'a/b/c/d/e/f';

const obstacle = poolsObstacle() ?? missingPrograms('mke2fs') ?? postgresObstacle;
const [volume, mebibyte] = ['shop/db', 2 ** 20];

describe.skipIf(skipped(obstacle === null, 'a log outside the pool', obstacle ?? ''))(
  'a log outside the pool',
  { timeout: 400_000 },
  () => {
    let [host, db, logs] = [] as unknown as [LocalHost, Database, string];

    const kept = async () => (await host.keeper.list()).volumes[volume];
    const liveLog = async () => (await kept())?.live?.log;
    const moveOut = () => host.keeper.moveLog(volume, { containers: [] });
    const recall = () => host.local.logs.mover.recall();
    const point = () => host.path(volume, 'data/pg_wal');
    const insert = () => db.sql('INSERT INTO orders DEFAULT VALUES');
    const leaveOnDisk = (bytes: number) =>
      execFileSync('fallocate', ['-l', `${diskOf(logs).freeBytes - bytes}`, join(logs, 'filler')]);

    /** btrfs takes some of the free space for metadata meanwhile. */
    async function leaveInPool(bytes: number): Promise<void> {
      await host.create('other/files', 'true');
      for (let count = 0; spaceOf(host.root).freeBytes > bytes; count++)
        host.sh('other/files', `fallocate -l 8M filler${count}; sync -f .`);
    }

    /** The slot keeps the server from recycling them. */
    async function grow(mebibytes: number): Promise<void> {
      await db.start();
      await db.sql(
        `SELECT pg_create_physical_replication_slot('s${randomUUID().slice(0, 8)}', true)`,
        `SELECT count(pg_logical_emit_message(true, 'x', repeat('x', ${mebibyte}))) FROM generate_series(1, ${mebibytes})`,
      );
      await db.stop();
    }

    async function expectRows(rows: number): Promise<void> {
      await db.start();
      expect(await db.sql('SELECT count(*) FROM orders')).toBe(`${rows}`);
      await db.stop();
    }

    /** The server has crashed, so its only row is in the log. */
    async function begin(): Promise<void> {
      expect(await moveOut()).toBe(true);
      await db.start();
      await insert();
      await db.stop('SIGQUIT');
    }

    beforeEach(async () => {
      host = new LocalHost();
      await host.start({ bytes: 2 ** 30 });
      logs = logsFolderOf(host.root);
      // The logs get a disk of their own, whose file stays sparse when fallocate(1) fills it.
      const image = join(host.dir, 'disk.img');
      execFileSync('mke2fs', ['-q', '-t', 'ext4', '-m', '0', '-E', 'lazy_journal_init=1', image, '2500M']);
      mkdirSync(logs);
      execFileSync('mount', ['-o', 'loop,noinit_itable', image, logs]);
      rmSync(join(logs, 'lost+found'), { recursive: true });
      db = new Database(host, volume, 'data');
      await db.create();
      await db.start();
      await db.sql('CREATE TABLE orders (id serial)');
      await host.keeper.keepLog(volume);
      await db.stop();
    }, 120_000);
    afterEach(async () => {
      await db.stop('SIGQUIT');
      execFileSync('umount', ['--lazy', logs]);
      host.stop();
    });

    it('is mounted without set-id programs and devices, and through no symbolic link', async () => {
      await begin();
      expect(execFileSync('findmnt', ['-no', 'VFS-OPTIONS', point()], { encoding: 'utf8' })).toContain('nosuid,nodev');
      execFileSync('umount', [point()]);
      const foreign = join(host.dir, 'foreign');
      mkdirSync(foreign);
      writeFileSync(join(foreign, 'file'), '');
      writeFileSync(join(point(), 'outdated'), '');
      // The folder is replaced after the keeper has opened it.
      const binding = bindLog(host.root, host.path(volume), 'data').catch(() => {});
      await within(host.path(volume), 'data/pg_wal', async (open) => {
        host.sh(volume, `mv data/pg_wal data/former; ln -s ${foreign} data/pg_wal`);
        await binding;
        await prepare(open);
      });
      await expect(bindLog(host.root, host.path(volume), 'data')).rejects.toMatchObject({ code: 'ENOTDIR' });
      expect([readdirSync(foreign), readdirSync(host.path(volume, 'data/former'))]).toEqual([['file'], ['.mirror']]);
    });

    it('stays in the pool if the logs are returned while its database stops for the move', async () => {
      expect(await host.keeper.returnLogs()).toEqual([]);
      await expect(host.local.logs.mover.moveOut(volume, [])).rejects.toMatchObject({ code: 'conflict' });
      expect(readdirSync(logs)).toEqual([]);
    });

    it('uses no mirror that a container has made, and no symbolic link in one', async () => {
      const open = () => within(host.path(volume), 'data/pg_wal', (each) => withMirror(each, async () => {}));
      host.sh(volume, 'mkdir -m 700 data/pg_wal/.mirror');
      await expect(open()).rejects.toMatchObject({ code: 'conflict' });
      await begin();
      const foreign = join(host.dir, 'foreign');
      mkdirSync(foreign);
      writeFileSync(join(foreign, 'file'), '');
      execFileSync('umount', [point()]);
      symlinkSync(foreign, join(point(), '.mirror/files'));
      await expect(host.snapshot(volume)).rejects.toThrow();
      expect(readdirSync(foreign)).toEqual(['file']);
    });

    it('gets into a snapshot without its mark, and is reported if its database is too deep', async () => {
      await begin();
      execFileSync('umount', [point()]);
      rmSync(join(point(), '.mirror'), { recursive: true });
      execFileSync('mount', ['--bind', join(logs, readdirSync(logs)[0] ?? ''), point()]);
      await host.keeper.promote(volume, { snapshot: (await host.snapshot(volume)).id, id: 'db', generation: 2 });
      await expectRows(1);

      await begin();
      host.sh(volume, `mkdir -p ${tooDeep}; mv data ${tooDeep}`);
      await host.snapshot(volume);
      expect((await kept())?.problem).toContain('move the database');
      expect(await host.keeper.returnLogs()).toEqual([]);
      host.sh(volume, `mv ${tooDeep}/data .`);
      await host.snapshot(volume);
      expect(await kept()).not.toHaveProperty('problem');
      await expectRows(2);
    });

    it('does not take the place of the log of another database', async () => {
      await begin();
      execFileSync('umount', [point()]);
      host.sh(volume, `mkdir -p ${tooDeep}; mv data ${tooDeep}`);
      db.program('initdb', '--no-sync', '-D', 'data');
      const own = readdirSync(point());
      await expect(bindLog(host.root, host.path(volume))).rejects.toMatchObject({ code: 'missing' });
      const { id } = await host.snapshot(volume);
      expect([readdirSync(point()), readdirSync(host.dataOf(volume, id, 'data/pg_wal'))]).toEqual([own, own]);
    });

    it('stays inside if its mark cannot be made, and loses the mark of an interrupted move', async () => {
      execFileSync('chattr', ['+i', point()]);
      await expect(moveOut()).rejects.toThrow();
      execFileSync('chattr', ['-i', point()]);
      expect([readdirSync(logs), await liveLog()]).toMatchObject([[], { place: 'inside', obstacle: 'failed' }]);

      mkdirSync(join(logs, `${(await describeSubvolume(host.path(volume))).uuid}.new`));
      mkdirSync(join(point(), '.mirror'));
      await host.restart();
      await host.keeper.list();
      expect(existsSync(join(point(), '.mirror'))).toBe(false);
      await expectRows(0);
    });

    it('neither fills nor reads the holes of a huge file', async () => {
      host.sh(volume, 'truncate -s 1T data/pg_wal/huge');
      await expect(moveOut()).rejects.toThrow('has no room');
      host.sh(volume, 'rm data/pg_wal/huge');
      await host.restart();
      await begin();
      host.sh(volume, 'truncate -s 1T data/pg_wal/huge; echo end >> data/pg_wal/huge');
      const { id } = await host.snapshot(volume);
      expect(statSync(host.dataOf(volume, id, 'data/pg_wal/huge')).size).toBe(2 ** 40 + 4);
      expect(await host.keeper.returnLogs()).toEqual([]);
      await expectRows(1);
    });

    it('outlasts an interrupted removal of its app, and is deleted after a complete one', async () => {
      await begin();
      const removed = host.path(`.snapshots/.removed/shop.${Date.now()}`);
      const crash = () => Promise.reject(new Error('crash'));
      await expect(removeWithLog(host.root, host.path(volume), crash)).rejects.toThrow('crash');
      await host.local.logs.tidy();
      mkdirSync(host.path('.snapshots/.removed'), { recursive: true });
      renameSync(host.path('shop'), removed);
      await host.keeper.unremove(volume);
      expect(readdirSync(logs)).toEqual([]);
      await expectRows(1);

      await begin();
      const path = host.path(volume);
      await expect(removeWithLog(host.root, path, () => deleteTree(path).then(crash))).rejects.toThrow('crash');
      await host.local.logs.tidy();
      expect(readdirSync(logs)).toEqual([]);
    });

    it('returns without its mount and after an export, stays for an hour, and is reported without a volume', async () => {
      await begin();
      execFileSync('umount', [point()]);
      const suspension = await host.keeper.suspend([volume], { containers: [], by: 'backup' });
      const returning = host.keeper.returnLogs();
      await sleep(1000);
      suspension.destroy();
      expect(await returning).toEqual([]);
      await host.restart();
      expect([readdirSync(logs), await liveLog()]).toMatchObject([[], { place: 'inside', obstacle: 'returned' }]);
      await expectRows(1);
      host.aheadMs = 3_600_000;
      expect((await liveLog())?.place).toBe('movable');

      const stray = join(logs, randomUUID());
      mkdirSync(stray);
      await host.local.logs.tidy();
      expect((await host.keeper.list()).strayLogs).toEqual([expect.stringContaining(stray)]);
      expect(await host.keeper.returnLogs()).toEqual([expect.stringContaining(stray)]);
      expect(existsSync(stray)).toBe(true);
    });

    it('returns when it exceeds the limit of its volume, which applies again afterwards', async () => {
      await begin();
      await host.keeper.limit(volume, 100 * mebibyte);
      await grow(70);
      await host.snapshot(volume);
      await recall();
      expect((await liveLog())?.place).toBe('outside');
      await grow(40);
      await recall();
      expect(await liveLog()).toMatchObject({ place: 'inside', obstacle: 'limit' });
      execFileSync('btrfs', ['quota', 'rescan', '-w', host.root]);
      expect(() => host.sh(volume, 'dd if=/dev/urandom of=more bs=1M count=1 conv=fsync')).toThrow('quota');
      await host.keeper.limit(volume, null);
      await expectRows(1);
    });

    it('returns when it grows into the reserve of the host, but not for the files of others', async () => {
      await begin();
      leaveOnDisk(reserveBytes(diskOf(logs)) - 10 * mebibyte);
      await recall();
      await recall();
      expect((await liveLog())?.place).toBe('outside');
      await grow(20);
      await recall();
      expect(await liveLog()).toMatchObject({ place: 'inside', obstacle: 'disk' });
      await expectRows(1);
    });

    it('returns after a full disk has stopped the server, into a pool without room for a second copy', async () => {
      await begin();
      await grow(200);
      await host.snapshot(volume);
      await leaveInPool(130 * mebibyte);
      await db.start();
      await insert();
      leaveOnDisk(2 * mebibyte);
      await expect(db.sql('INSERT INTO orders SELECT generate_series(1, 1000000)')).rejects.toThrow();
      await db.stop('SIGQUIT');
      await recall();
      expect((await liveLog())?.place).toBe('inside');
      await expectRows(2);
    });

    it('leaves the floor of the pool free, says that it cannot return, and soon tries again', async () => {
      await begin();
      await grow(250);
      const floor = floorBytes(spaceOf(host.root));
      await leaveInPool(floor + 20 * mebibyte);
      await expect(host.snapshot(volume)).rejects.toMatchObject({ code: 'full' });
      expect(spaceOf(host.root).freeBytes).toBeGreaterThan(floor - 10 * mebibyte);
      leaveOnDisk(50 * mebibyte);
      await recall();
      expect(await kept()).toMatchObject({
        problem: expect.stringContaining('cannot return'),
        live: { log: { place: 'outside' } },
      });
      host.sh('other/files', 'rm filler*; sync -f .');
      host.aheadMs = 15_000;
      await recall();
      expect(await kept()).not.toHaveProperty('problem');
      expect((await liveLog())?.place).toBe('inside');
      await expectRows(1);
    });
  },
);

it.skipIf(obstacle !== null)(
  'keeps the space in the pool that a log needs to return',
  { timeout: 200_000 },
  async () => {
    const host = new LocalHost();
    onTestFinished(() => host.stop());
    await host.start({ bytes: 2700 * mebibyte });
    const log = join(logsFolderOf(host.root), randomUUID());
    mkdirSync(log, { recursive: true });
    execFileSync('fallocate', ['-l', '256M', join(log, 'segments')]);
    const sizeAfterCalm = async () => {
      for (let round = 0; round < 2; round++, host.aheadMs += calmMs) await host.local.shrink();
      return spaceOf(host.root).bytes;
    };
    const { bytes } = spaceOf(host.root);
    expect(await sizeAfterCalm()).toBe(bytes);
    rmSync(log, { recursive: true });
    expect(await sizeAfterCalm()).toBeLessThan(bytes);
  },
);
