import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { sysfsOf } from '../../../src/apps/storage/pool/btrfs.ts';
import { allChanges } from '../../../src/apps/storage/pool/commits.ts';
import { Context } from '../../../src/apps/storage/pool/context.ts';
import { Relief } from '../../../src/apps/storage/pool/give-way.ts';
import { idleList, vacantPool, writeIdleNote } from '../../../src/apps/storage/pool/idle-note.ts';
import { mountPool, poolFileOf, shrinkPool, unmountPool } from '../../../src/apps/storage/pool/pool.ts';
import { shrinker } from '../../../src/apps/storage/pool/shrink.ts';
import { calmMs } from '../../../src/apps/storage/pool/space.ts';
import { Upkeep } from '../../../src/apps/storage/pool/upkeep.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';

const what = 'the space of a pool';
const obstacle = poolsObstacle();
const mebibyte = 2 ** 20;

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, () => {
  let host: LocalHost;
  const idsOf = async (volume: string) => (await host.snapshots(volume)).map(({ id }) => id);

  async function change(volume: string, script: string): Promise<string> {
    host.sh(volume, script);
    return (await host.snapshot(volume)).id;
  }

  beforeEach(() => {
    host = new LocalHost();
  });
  afterEach(() => host.stop());

  it('is known without the keeper only while the pool is mounted and has nothing in it', async () => {
    await host.start({});
    expect(idleList(host.dir)).toBeNull();
    const list = await host.keeper.list();
    writeIdleNote(host.dir, { root: host.root, pool: list.pool });
    const space = { freeBytes: expect.any(Number), growthBytes: 0 };
    expect(idleList(host.dir)).toEqual({ pool: { ...list.pool, ...space }, volumes: {} });
    for (const path of [
      'shop/.data.locked',
      '.snapshots/.removed/shop.1',
      '.snapshots/.work/a',
      '../volumes.pool/plain/shop/a',
    ]) {
      mkdirSync(host.path(path), { recursive: true });
      expect(idleList(host.dir), path).toBeNull();
      rmSync(host.path(path), { recursive: true });
      expect(idleList(host.dir), path).not.toBeNull();
    }
    await unmountPool(host.root);
    expect(idleList(host.dir)).toBeNull();
    await mountPool(host.root);
    await host.create('shop/data', 'true');
    expect(idleList(host.dir)).toBeNull();
    await host.keeper.remove('shop/data');
    expect(vacantPool(host.root)).toBeNull();
    host.aheadMs = 8 * 24 * 3600_000;
    await host.local.upkeep.round();
    expect(vacantPool(host.root)).not.toBeNull();
  });

  it('is listed without a call of btrfs while nothing changes, and shows the next write', async () => {
    await host.start({});
    await host.create('shop/data', 'echo 1 > row');
    await host.snapshot('shop/data');
    const isChanged = async () => (await host.keeper.list()).volumes['shop/data']?.live?.changed;
    for (const script of ['echo 2 | dd of=row conv=notrunc', 'touch other', 'echo 3 | dd of=row conv=notrunc,fsync']) {
      expect([await isChanged(), await isChanged()]).toEqual([false, false]);
      // A new listing would be a new object.
      if (existsSync(`${sysfsOf(host.root)}/generation`))
        expect(await allChanges(host.root)).toBe(await allChanges(host.root));
      host.sh('shop/data', script);
      expect(await isChanged(), script).toBe(true);
      await host.snapshot('shop/data');
    }
  });

  it('is freed by the snapshots that hold it, beginning with the app that has taken it', async () => {
    await host.start({});
    for (const volume of ['keep/rows', 'blog/db', 'hog/rows']) await host.create(volume, 'true');
    const rows = [await change('keep/rows', 'echo 1 > row'), await change('keep/rows', 'echo 2 > row')];
    const blog = [await change('blog/db', 'fallocate -l 20M old'), await change('blog/db', 'rm old')];
    const scripts = ['echo 1 > small', 'fallocate -l 150M old', 'echo 2 > small', 'rm old; fallocate -l 190M big'];
    const hog: string[] = [];
    for (const script of scripts) hog.push(await change('hog/rows', script));
    await host.local.giveWay();
    expect([await idsOf('keep/rows'), await idsOf('blog/db'), await idsOf('hog/rows')]).toEqual([
      rows,
      blog,
      [hog[0], hog[3]],
    ]);

    // Now its files take the space, and then its last snapshot.
    host.sh('hog/rows', 'fallocate -l 160M more');
    await host.keeper.remove('hog/rows');
    await host.local.giveWay();
    expect([await idsOf('keep/rows'), await idsOf('blog/db')]).toEqual([rows, [blog[1]]]);
    const { shortage, earlyDeletions = [] } = await host.keeper.list();
    expect(shortage?.find(({ volume }) => volume === 'hog/rows')).toMatchObject({
      keptBytes: expect.closeTo(350 * mebibyte, -4),
      kept: (await idsOf('hog/rows')).map((id) => ({ id, isRemoved: true })),
    });
    expect(earlyDeletions.flatMap(({ cause, snapshots }) => snapshots.map(({ id }) => [cause, id]))).toEqual(
      [hog[1], hog[2], blog[0]].map((id) => ['hog', id]),
    );
  });

  it('is freed by the app that writes if there is no time to measure, and not measured again while idle', async () => {
    await host.start({});
    for (const volume of ['blog/db', 'hog/rows']) await host.create(volume, 'true');
    const blog = [await change('blog/db', 'fallocate -l 20M old'), await change('blog/db', 'rm old')];
    const hog = [await change('hog/rows', 'fallocate -l 150M old')];
    hog.push(await change('hog/rows', 'rm old; fallocate -l 190M big'));
    const context = new Context(host.keeperHost());
    const relief = new Relief(context, { allMs: 0, minMs: 30_000 });
    const left = () => ['blog/db', 'hog/rows'].map((volume) => context.store.snapshots(volume).map(({ id }) => id));
    await relief.giveWay();
    expect(left()).toEqual([blog, [hog[1]]]);

    // No write shows what blog has deleted.
    const last = await change('hog/rows', 'fallocate -l 160M more');
    await relief.giveWay();
    expect(left()).toEqual([[blog[1]], [last]]);
    const { usage } = relief;
    expect(usage?.map(({ estimate }) => estimate)).toEqual(['partial', 'partial']);
    host.aheadMs += 3600_000;
    await relief.giveWay();
    expect(relief.usage).toBe(usage);

    // This frees nothing by itself.
    host.sh('hog/rows', 'rm big; sync -f .');
    host.aheadMs += 3600_000;
    await relief.giveWay();
    expect(left()).toEqual([[blog[1]], []]);
  });

  it('is freed by an app that keeps writing, also after a deletion that has brought little', async () => {
    await host.start({});
    for (const volume of ['blog/db', 'hog/rows']) await host.create(volume, 'true');
    const blog = [await change('blog/db', 'fallocate -l 20M old'), await change('blog/db', 'rm old')];
    for (const command of ['touch small', 'fallocate -l 150M old']) await change('hog/rows', command);
    const last = await change('hog/rows', 'rm old; fallocate -l 190M big');
    const context = new Context({ ...host.keeperHost(), log: () => host.sh('hog/rows', 'echo row >> small') });
    await new Relief(context, { allMs: 0, minMs: 30_000 }).giveWay();
    expect(['blog/db', 'hog/rows'].map((volume) => context.store.snapshots(volume).map(({ id }) => id))).toEqual([
      blog,
      [last],
    ]);
  });

  it('does not return while data is damaged, and failed attempts become rare and delay no snapshot', async () => {
    await host.start({ bytes: 2816 * mebibyte });
    await host.create('shop/db', 'true');
    const snapshot = await host.snapshot('shop/db');
    const log = vi.fn();
    const context = new Context({ ...host.keeperHost(), log });
    const shrink = shrinker(context);
    // btrfs refuses to resize a file system that is read-only.
    const remount = (mode: string) => execFileSync('mount', ['-o', `remount,${mode}`, host.root]);
    context.store.write('shop/db', { ...snapshot, damaged: [{ path: 'rows', offset: 0 }] });
    for (host.aheadMs of [0, calmMs]) await shrink();
    expect(log).not.toHaveBeenCalled();
    context.store.write('shop/db', snapshot);
    remount('ro');
    const failures: number[] = [];
    for (const minutes of [0, 3, 3, 2, 7]) {
      host.aheadMs += minutes * 60_000;
      await shrink();
      failures.push(log.mock.calls.length);
    }
    remount('rw');
    expect(failures).toEqual([1, 2, 2, 3, 3]);

    host.sh('shop/db', 'echo 1 > row');
    await context.inTurn('growth', () => new Upkeep(context).round());
    expect(context.store.snapshots('shop/db').at(-1)?.id).not.toBe(snapshot.id);
  });

  it('returns to the host with all data kept, also after an interruption', async () => {
    await host.start({ bytes: 768 * mebibyte });
    const size = (): number => statSync(poolFileOf(host.root)).size / mebibyte;
    await host.create('shop/db', 'fallocate -l 500M big; head -c 4M /dev/urandom > file; cksum file > sum; sync file');
    await expect(shrinkPool(host.root, 384 * mebibyte)).rejects.toThrow('No space');
    host.sh('shop/db', 'rm big; sync -f .');
    await shrinkPool(host.root, 640 * mebibyte);
    // As after a power cut before the file is truncated.
    execFileSync('btrfs', ['filesystem', 'resize', '576M', host.root]);
    await host.restart();
    expect([(await host.keeper.list()).pool.bytes / mebibyte, size()]).toEqual([640, 640]);
    await shrinkPool(host.root, 384 * mebibyte);
    await unmountPool(host.root);
    await mountPool(host.root);
    expect([size(), host.sh('shop/db', 'cksum file | cmp - sum')]).toEqual([384, '']);
  });

  it('returns by itself when it has been unused for a while', async () => {
    await host.start({ bytes: 2816 * mebibyte });
    const sizes: number[] = [];
    for (host.aheadMs of [0, calmMs / 2, calmMs]) {
      await host.local.shrink();
      sizes.push(statSync(poolFileOf(host.root)).size / mebibyte);
    }
    expect(sizes).toEqual([2816, 2816, expect.closeTo(2176, -2.5)]);
  });

  it('is counted for a volume that has reached its limit', async () => {
    await host.start({});
    await host.create('shop/db', 'true');
    await host.keeper.limit('shop/db', 8 * mebibyte);
    execFileSync('btrfs', ['quota', 'rescan', '-w', host.root]);
    expect(() => host.sh('shop/db', 'head -c 16M /dev/zero > big')).toThrow('quota exceeded');
    host.sh('shop/db', 'sync -f .');
    expect((await host.keeper.list()).volumes['shop/db']?.live?.chargedBytes).toBeGreaterThan(7 * mebibyte);
  });
});
