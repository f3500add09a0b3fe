// Streams with several frames. The sender makes small ones here.
import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { KeeperError, type Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { deleteTree } from '../../../src/apps/storage/pool/btrfs.ts';
import { Frames } from '../../../src/apps/storage/pool/frames.ts';
import { Incoming } from '../../../src/apps/storage/pool/incoming.ts';
import { Store } from '../../../src/apps/storage/pool/store.ts';
import { entriesOf } from '../../../src/base/folder-entries.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';

const what = 'a stream in frames';
const obstacle = poolsObstacle();
const files = `head -c 1M /dev/urandom > big; cp --reflink big clone; ln big link; ln -s big symlink; truncate -s 9M sparse
  for n in $(seq 40); do mkdir -p deep/$n; head -c 5000 /dev/urandom > deep/$n/file; done; chmod 2750 deep`;

const zstd = (input: Buffer, ...options: readonly string[]): Buffer =>
  execFileSync('zstd', options, { input, maxBuffer: 2 ** 26 });

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 120_000 }, () => {
  let [a, b] = [] as unknown as readonly [LocalHost, LocalHost];

  beforeAll(async () => {
    [a, b] = [new LocalHost(), new LocalHost()];
    a.frameBytes = 300_000;
    await Promise.all([a.start({}), b.start({})]);
  });
  afterEach(() => void vi.restoreAllMocks());
  afterAll(() => {
    for (const host of [a, b]) host?.stop();
  });

  async function framesOf(volume: string, { id }: Snapshot, base: { readonly parent?: string } = {}) {
    const stream = new Frames(await a.keeper.send(volume, { snapshot: id, ...base }));
    const frames: Buffer[] = [];
    while (await stream.hasMore()) frames.push(await buffer(stream.next()));
    expect(zstd(frames[0] as Buffer, '-d').length).toBe(a.frameBytes);
    return frames;
  }

  async function prepared(volume: string) {
    await a.create(volume, files);
    const meta = await a.snapshot(volume);
    return { meta, frames: await framesOf(volume, meta) };
  }

  /** Names, owners, modes, times and content. */
  function contents(host: LocalHost, volume: string, { id }: Snapshot): string {
    const script = `find . -printf '%p %y %m %U %G %n %T@ %l\\n' | sort; find . -type f -exec md5sum {} + | sort`;
    return execFileSync('sh', ['-ec', script], { cwd: host.dataOf(volume, id), encoding: 'utf8' });
  }

  const incoming = (volume: string, ...below: readonly string[]) => b.path('.snapshots', volume, '.incoming', ...below);
  const work = () => readdirSync(b.path('.snapshots/.work'));

  /** Expects that the transfer continues at `offset`, and sends the rest. */
  async function complete(volume: string, meta: Snapshot, offset: number): Promise<void> {
    expect(await b.keeper.received(volume, { snapshot: meta.id })).toBe(offset);
    await b.keeper.receive(volume, { meta, offset }, await a.keeper.send(volume, { snapshot: meta.id, offset }));
    expect(contents(b, volume, meta)).toBe(contents(a, volume, meta));
    expect([readdirSync(incoming(volume)), work()]).toEqual([[], []]);
  }

  /** Sends three frames and 1000 bytes, and returns the offset of the fourth frame. */
  async function interrupt(volume: string, meta: Snapshot, frames: readonly Buffer[]): Promise<number> {
    const applied = Buffer.concat(frames.slice(0, 3)).length;
    const link = new PassThrough();
    const attempt = b.keeper.receive(volume, { meta }, link);
    link.write(Buffer.concat(frames).subarray(0, applied + 1000));
    const isStored = ({ name }: { readonly name: string }): boolean =>
      name.startsWith(`${meta.id}.@${applied}@`) && statSync(incoming(volume, name)).size === 1000;
    await until(() => entriesOf(incoming(volume)).some(isStored));
    link.destroy(new Error('the link is down'));
    await expect(attempt).rejects.toThrow('the link is down');
    expect(await b.keeper.received(volume, { snapshot: meta.id })).toBe(applied + 1000);
    return applied;
  }

  it('gives an equal snapshot, which is a parent in both directions', async () => {
    const volume = 'shop/equal';
    const { meta, frames } = await prepared(volume);
    await b.keeper.receive(volume, { meta }, Readable.from(frames));
    expect(contents(b, volume, meta)).toBe(contents(a, volume, meta));
    expect(readdirSync(incoming(volume))).toEqual([]);

    a.sh(volume, 'head -c 700K /dev/urandom > new; cp --reflink big zzz; mv deep/1 deep/2/; rm -r deep/3 clone');
    const [next, base] = [await a.snapshot(volume), { parent: meta.id }];
    await b.keeper.receive(volume, { meta: next, ...base }, Readable.from(await framesOf(volume, next, base)));
    const expected = contents(a, volume, next);
    expect(contents(b, volume, next)).toBe(expected);

    const back = { ...next, id: next.id.replace(/-.*/, '-00000000') };
    await a.keeper.receive(
      volume,
      { meta: back, ...base },
      await b.keeper.send(volume, { snapshot: next.id, ...base }),
    );
    expect(contents(a, volume, back)).toBe(expected);
  });

  it('keeps one frame and no snapshot after an interruption, and continues at the same byte after a restart', async () => {
    const volume = 'shop/resumed';
    const { meta, frames } = await prepared(volume);
    const applied = await interrupt(volume, meta, frames);
    await b.restart();
    await b.local.upkeep.round();
    expect(await b.snapshots(volume)).toEqual([]);
    expect([readdirSync(incoming(volume)).length, work().length]).toEqual([1, 1]);
    await complete(volume, meta, applied + 1000);
  });

  it('begins again if the rest belongs to another stream', async () => {
    const volume = 'shop/mixed';
    const { meta, frames } = await prepared(volume);
    const offset = (await interrupt(volume, meta, frames)) + 1000;
    const other = Buffer.concat((await prepared('shop/other')).frames).subarray(offset);
    await expect(b.keeper.receive(volume, { meta, offset }, Readable.from([other]))).rejects.toThrow();
    expect([await b.snapshots(volume), await b.keeper.received(volume, { snapshot: meta.id })]).toEqual([[], 0]);
  });

  it('begins again if its checkpoint is gone', async () => {
    const volume = 'shop/cleared';
    const { meta, frames } = await prepared(volume);
    await interrupt(volume, meta, frames);
    expect(readdirSync(incoming(volume), { withFileTypes: true }).map((each) => each.isFile())).toEqual([true]);
    for (const name of work()) await deleteTree(b.path('.snapshots/.work', name));
    await complete(volume, meta, 0);
  });

  it('loses one frame if its result cannot be kept', async () => {
    const volume = 'shop/unkept';
    const { meta, frames } = await prepared(volume);
    const applied = await interrupt(volume, meta, frames);
    vi.spyOn(Incoming.prototype, 'advance').mockRejectedValueOnce(new KeeperError('failed', 'btrfs has failed'));
    await expect(complete(volume, meta, applied + 1000)).rejects.toThrow('btrfs has failed');
    await complete(volume, meta, applied);
  });

  it('is given up after a day, for which it needs no new folder', async () => {
    const volume = 'shop/expired';
    const { meta, frames } = await prepared(volume);
    await interrupt(volume, meta, frames);
    const newWork = vi.spyOn(Store.prototype, 'newWork');
    b.aheadMs = 25 * 3600_000;
    await b.local.upkeep.round();
    b.aheadMs = 0;
    expect([work(), newWork.mock.calls, await b.keeper.received(volume, { snapshot: meta.id })]).toEqual([[], [], 0]);
  });

  it('is deleted by the upkeep after a rename of its volume', async () => {
    const volume = 'shop/renamed';
    const { meta, frames } = await prepared(volume);
    await b.create(volume, 'touch file');
    await interrupt(volume, meta, frames);
    await b.keeper.rename(volume, 'shop/new-name');
    expect(work()).toHaveLength(1);
    await b.local.upkeep.round();
    expect(work()).toEqual([]);
  });

  it.each([
    ['ends after a frame', (frames: Buffer[]) => frames.slice(0, -1), 'it is incomplete'],
    ['has a frame after its end', (frames: Buffer[]) => [...frames, zstd(Buffer.from('more'))], 'after its end'],
    ['lacks a frame', (frames: Buffer[]) => frames.toSpliced(1, 1), /crc|refused/],
  ])('is no snapshot if it %s', async (name, change, reason) => {
    const volume = `shop/${name.replaceAll(' ', '-')}`;
    const { meta, frames } = await prepared(volume);
    await expect(b.keeper.receive(volume, { meta }, Readable.from(change(frames)))).rejects.toThrow(reason);
    expect(await b.snapshots(volume)).toEqual([]);
  });

  it('counts all frames towards the limit of the volume', async () => {
    const volume = 'shop/limited';
    await a.create(volume, 'head -c 4M /dev/urandom > big');
    const meta = await a.snapshot(volume);
    await b.keeper.limit(volume, 2 ** 20);
    const stream = Readable.from(await framesOf(volume, meta));
    await expect(b.keeper.receive(volume, { meta }, stream)).rejects.toMatchObject({ code: 'full' });
    expect(readdirSync(incoming(volume))).toEqual([]);
  });
});
