import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { type Header, pack } from 'tar-stream';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { Snapshot, SnapshotMeta } from '../../../src/apps/storage/model/keeper-api.ts';
import { describeSubvolume } from '../../../src/apps/storage/pool/btrfs.ts';
import {
  attributes,
  commands,
  encodeCommand,
  encodeNumber,
  streamHeader,
} from '../../../src/apps/storage/pool/stream-filter.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';

const obstacle = poolsObstacle();
const volume = 'shop/db';
const [ownUuid, parentUuid] = [randomBytes(16), randomBytes(16)];

type Entry = Partial<Header> & Pick<Header, 'name'>;
type Values = Partial<Record<keyof typeof attributes, string | number | Buffer>>;

function command(name: keyof typeof commands, values: Values = {}): Buffer {
  return encodeCommand(
    commands[name],
    Object.entries(values).map(([key, value]) => [
      attributes[key as keyof Values],
      typeof value === 'number' ? encodeNumber(value) : Buffer.from(value),
    ]),
  );
}

const full = command('subvolume', { path: 'x', uuid: ownUuid, transaction: 1 });
const incremental = (cloneUuid: Buffer): Buffer =>
  command('snapshot', { path: 'x', uuid: ownUuid, transaction: 1, cloneUuid, cloneTransaction: 1 });
const file = (path: string): Buffer => command('mkfile', { path, inode: 257 });
const link = (path: string, pathLink: string): Buffer => command('symlink', { path, inode: 258, pathLink });
const write = (path: string, data: string | Buffer = 'changed', offset = 0): Buffer =>
  command('write', { path, offset, data });
const clone = (cloneUuid: Buffer, clonePath: string): Buffer =>
  command('clone', {
    path: 'f',
    offset: 0,
    cloneLength: 4096,
    cloneUuid,
    cloneTransaction: 1,
    clonePath,
    cloneOffset: 0,
  });

describe.skipIf(skipped(obstacle === null, 'the guards of the keeper', obstacle ?? ''))('the keeper', () => {
  let host: LocalHost;
  let [outside, otherUuid] = ['', Buffer.alloc(0)];
  let other: Snapshot;
  let count = 0;

  const metaOf = (): SnapshotMeta => ({
    ...{ id: `s${++count}`, atMs: count, reason: 'copy', origin: 'web2' },
    ...{ volume: { id: 'db', generation: 1 }, content: {}, firstId: 100_000 },
  });
  const receive = (parts: readonly Buffer[], parent?: string, name = volume) =>
    host.keeper.receive(
      name,
      { meta: metaOf(), ...(parent !== undefined && { parent }) },
      Readable.from([gzipSync(Buffer.concat([streamHeader, ...parts, command('end')]))]),
    );
  async function tarOf(...entries: readonly Entry[]): Promise<Buffer> {
    const archive = pack();
    for (const entry of entries) archive.entry(entry, entry.type === undefined ? 'changed' : '');
    archive.finalize();
    return buffer(archive);
  }
  const importTar = (tar: Buffer, name = volume) => host.keeper.import(name, {}, Readable.from([tar]));

  beforeAll(async () => {
    host = new LocalHost();
    await host.start({ bytes: 256 * 2 ** 20 });
    outside = join(host.dir, 'outside');
    writeFileSync(outside, 'untouched', { mode: 0o600 });
    await host.create('bank/db', 'head -c 4096 /dev/zero > secret');
    other = await host.snapshot('bank/db');
    otherUuid = Buffer.from(
      (await describeSubvolume(host.dataOf('bank/db', other.id))).uuid.replaceAll('-', ''),
      'hex',
    );
  });
  afterEach(() => {
    expect([readFileSync(outside, 'utf8'), statSync(outside).mode & 0o777, statSync(outside).nlink]).toEqual([
      'untouched',
      0o600,
      1,
    ]);
    expect(readdirSync(host.path('.snapshots/.work'))).toEqual([]);
  });
  afterAll(() => host?.stop());

  it('gives received files to the app, and no id or capability of the host', async () => {
    const { id } = await receive([
      ...[full, file('own'), command('chown', { path: 'own', uid: 100_005, gid: 100_006 })],
      ...[
        file('root'),
        command('chown', { path: 'root', uid: 0, gid: 0 }),
        command('chmod', { path: 'root', mode: 0o6755 }),
      ],
      ...[file('unowned'), command('chmod', { path: 'unowned', mode: 0o6755 })],
      // The receiver could not set these, so the stream would fail if they reached it.
      command('setXattr', { path: 'own', xattrName: 'security.capability', xattrData: Buffer.alloc(20) }),
    ]);
    const owners = ['own', 'root', 'unowned'].map((name) => statSync(host.dataOf(volume, id, name)));
    expect(owners.map(({ uid, gid }) => `${uid - host.firstId}:${gid - host.firstId}`)).toEqual([
      '5:6',
      '65534:65534',
      '65534:65534',
    ]);
    expect(statSync(host.path('.snapshots')).mode & 0o077).toBe(0);
  });

  it.each([
    ['a relative path that leaves the volume', () => [full, file('../f')], 'leaves the volume'],
    ['an absolute path', () => [full, write(outside)], 'leaves the volume'],
    ['a rename out of the volume', () => [full, file('f'), command('rename', { path: 'f', pathTo: '../f' })], 'leaves'],
    [
      'a hard link to another file',
      () => [full, command('link', { path: 'f', pathLink: '../snapshot.json' })],
      'leaves',
    ],
    ['a write through a link', () => [full, link('l', outside), write('l')], 'symbolic links'],
    ['a write below a link', () => [full, link('l', host.dir), write('l/outside')], 'symbolic links'],
    [
      'a mode through a link',
      () => [full, link('l', outside), command('chmod', { path: 'l', mode: 0o777 })],
      'symbolic links',
    ],
    ['a device', () => [full, command('mknod', { path: 'd', inode: 257, mode: 0o20666, device: 0x103 })], 'device'],
    ["a clone from another app's snapshot", () => [full, file('f'), clone(otherUuid, 'secret')], 'another volume'],
    [
      'a clone through a link',
      () => [full, file('f'), link('l', host.path('bank/db')), clone(ownUuid, 'l/secret')],
      'symbolic links',
    ],
    ["another app's snapshot as its parent", () => [incremental(otherUuid)], 'not a full stream'],
    ['a second subvolume', () => [full, full], 'the command 1'],
    ['commands after the end', () => [full, command('end'), full], 'after its end'],
    ['a wrong checksum', () => [full, file('f').fill(7, 6, 7)], 'crc'],
  ])('refuses a stream with %s', async (_, parts, reason) => {
    const before = await host.snapshots(volume);
    await expect(receive(parts())).rejects.toThrow(reason);
    expect(await host.snapshots(volume)).toEqual(before);
  });

  it('takes the parent from the request, whichever subvolume the stream names', async () => {
    const parent = await receive([full, file('mine')]);
    const { id } = await receive([incremental(otherUuid), file('more')], parent.id);
    expect(readdirSync(host.dataOf(volume, id)).sort()).toEqual(['mine', 'more']);
    await expect(receive([incremental(parentUuid)], other.id)).rejects.toMatchObject({ code: 'missing' });
  });

  it('stops a stream at the limit of the volume, and before the pool is full', async () => {
    const zeros = write('f', Buffer.alloc(48 * 1024));
    await host.keeper.limit('shop/small', 2 ** 20);
    await expect(receive([full, file('f'), ...Array(100).fill(zeros)], undefined, 'shop/small')).rejects.toThrow(
      'limit',
    );
    const archive = pack();
    const entry = archive.entry({ name: 'big', size: 2 ** 40 }, () => {});
    Readable.from(
      (function* () {
        for (;;) yield Buffer.alloc(2 ** 20);
      })(),
    ).pipe(entry.on('error', () => {}));
    await expect(host.keeper.import('shop/endless', {}, Readable.from(archive))).rejects.toThrow('has no room');
    host.sh('bank/db', 'head -c 1M /dev/zero > more; rm more');
    await host.local.giveWay();
  });

  it.each([
    ['a path that leaves the volume', () => [{ name: '../f' }]],
    ['a file below a link', () => [{ name: 'l', type: 'symlink', linkname: host.dir }, { name: 'l/outside' }]],
    ['a file below a link in the volume', () => [{ name: 'l', type: 'symlink', linkname: '.' }, { name: 'l/f' }]],
    ['a hard link to another file', () => [{ name: 'l', type: 'link', linkname: outside }]],
    ['a device', () => [{ name: 'd', type: 'character-device', devmajor: 1, devminor: 3 }]],
  ] as [string, () => Entry[]][])('refuses a tar stream with %s', async (_, entries) => {
    await expect(importTar(await tarOf(...entries()))).rejects.toThrow(/^tar: /);
  });

  it('keeps absolute names of a tar stream in the volume, and gives its root to the app', async () => {
    const { id } = await importTar(await tarOf({ name: outside, mode: 0o4755 }, { name: 'foreign', uid: 70_000 }));
    const { uid, mode } = statSync(host.dataOf(volume, id, outside));
    expect([uid, mode & 0o7777]).toEqual([host.firstId, 0o4755]);
    expect(statSync(host.dataOf(volume, id, 'foreign')).uid).toBe(host.firstId + 65_534);
  });

  it('refuses a tar stream that ends between two files', async () => {
    const tar = await tarOf({ name: 'a' }, { name: 'b' });
    await expect(importTar(tar.subarray(0, 1024))).rejects.toThrow('not a complete');
  });

  it('refuses names and descriptions that are not those of a volume', async () => {
    const stream = (): Readable => Readable.from([]);
    for (const name of ['../x', 'shop/..', '.snapshots/bank', 'shop/db/x'])
      await expect(host.keeper.remove(name)).rejects.toMatchObject({ code: 'invalid' });
    await expect(host.keeper.receive(volume, { meta: { ...metaOf(), id: '../x' } }, stream())).rejects.toMatchObject({
      code: 'invalid',
    });
    await expect(host.keeper.rename('bank/db', volume)).rejects.toMatchObject({ code: 'invalid' });
  });
});
