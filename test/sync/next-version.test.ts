import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inflateSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { applyDifference, editsBetween, writeDifference } from '../../src/sync/image/difference.ts';
import { type Entry, readIndex } from '../../src/sync/image/index-text.ts';
import { patchOf } from '../../src/sync/placer/patch.ts';
import { minSpareFiles } from '../../src/sync/placer/spares.ts';
import { scanFolder } from '../../src/sync/push/scan.ts';
import { Sender } from '../../src/sync/push/sender.ts';
import { LocalPlacer } from './local-placer.ts';
import { describeTree } from './trees.ts';

const time = 1_700_000_000;
const library = Object.fromEntries(Array.from({ length: minSpareFiles }, (_, at) => [`lib/${at % 5}/${at}`, `${at}`]));

function incomingOf(node: LocalPlacer): readonly string[] {
  return readdirSync(node.at('.sync/incoming')).map((name) => node.at(`.sync/incoming/${name}`));
}

/** The inode of a folder in the only spare, after a restart of the placer. */
async function spareInode(node: LocalPlacer): Promise<number> {
  await node.restart();
  expect(incomingOf(node)).toEqual([expect.stringMatching(/\.spare-\d+$/)]);
  return lstatSync(join(incomingOf(node)[0]!, 'lib')).ino;
}

/** It keeps size and time, so only the content and the time of the inode show it. */
function damage(file: string, text: string): void {
  writeFileSync(file, text);
  utimesSync(file, time, time);
}

describe('the next version of a large image', () => {
  it('takes the spare of the last one, and gets no damaged or obsolete entry from it', async () => {
    const node = new LocalPlacer();
    const root = node.tree({
      ...library,
      'gone/deep/file': 1,
      'kind/file': 2,
      'app/moved': 300,
      'app/mode': 4,
      none: '',
    });
    const at = (path: string): string => join(root, path);
    const outside = node.tree({});
    symlinkSync(outside, at('link'));
    await node.push(root, '/s/a');
    await node.restart();
    expect(incomingOf(node)).toEqual([]);
    await node.push(root, '/s/b');
    const [first, before] = [await spareInode(node), describeTree(root)];

    for (const path of ['gone', 'kind', 'link']) rmSync(at(path), { recursive: true });
    symlinkSync('lib', at('kind'));
    mkdirSync(at('link'));
    writeFileSync(at('link/new'), 'seven b');
    renameSync(at('app/moved'), at('moved'));
    chmodSync(at('app/mode'), 0o700);
    expect((await node.push(root, '/s/c')).sent).toBe(7);
    expect(lstatSync(node.at('c/lib')).ino).toBe(first);
    expect([describeTree(node.at('b')), describeTree(node.at('c'))]).toEqual([before, describeTree(root)]);
    expect(readdirSync(outside)).toEqual([]);

    const second = await spareInode(node);
    damage(node.at('c/lib/2/777'), 'bad');
    chmodSync(node.at('c/lib/3/888'), 0o666);
    expect((await node.push(root, '/s/d')).sent).toBe(6);
    expect([lstatSync(node.at('d/lib')).ino, describeTree(node.at('d'))]).toEqual([second, describeTree(root)]);

    // A build that is interrupted after it has taken the spare.
    await spareInode(node);
    rmSync(at('app'), { recursive: true });
    writeFileSync(at('lib/0/0'), 'other');
    const { image, send } = await node.begin(root, '/s/e');
    await send(0);
    await node.restart();
    await node.survey();
    expect([await send(), await node.call('finish', image)]).toEqual([5, { kind: 'done' }]);
    expect(describeTree(node.at('e'))).toEqual(describeTree(root));

    // The later time in the name stands for a disk that has damaged the file without changing its inode.
    const third = await spareInode(node);
    damage(node.at('e/lib/1/111'), 'bad');
    await sleep(5);
    renameSync(incomingOf(node)[0]!, incomingOf(node)[0]!.replace(/\d+$/, `${Date.now()}`));
    node.nowMs = Date.now() + 3_600_000;
    expect((await node.push(root, '/s/f')).sent).toBe(3);
    expect(lstatSync(node.at('f/lib')).ino).toBe(third);

    await spareInode(node);
    await node.survey(node.ticket('/s/f', { mode: 'remove' }));
    expect(incomingOf(node)).toEqual([]);

    for (const [name, edit] of Object.entries({
      stray: (spare: string) => writeFileSync(join(spare, 'lib/2/stray'), ''),
      top: (spare: string) => writeFileSync(join(spare, 'stray'), ''),
      mode: (spare: string) => chmodSync(join(spare, 'lib/3'), 0o777),
    })) {
      await node.push(root, `/s/before-${name}`);
      await spareInode(node);
      edit(incomingOf(node)[0]!);
      await node.push(root, `/s/${name}`);
      expect(describeTree(node.at(name)), name).toEqual(describeTree(node.at(`before-${name}`)));
      await node.restart();
      await node.survey(node.ticket(`/s/${name}`, { mode: 'remove' }));
    }

    // A crash has left a draft.
    await node.push(root, '/s/draft');
    await spareInode(node);
    renameSync(incomingOf(node)[0]!, incomingOf(node)[0]!.replace(/spare-\d+$/, 'draft'));
    await node.survey();
    expect(incomingOf(node)).toEqual([]);

    // No spare is made of a damaged image.
    await node.push(root, '/s/g');
    damage(node.at('g/lib/4/999'), 'bad');
    await node.restart();
    expect(incomingOf(node)).toEqual([]);
  });

  it('gets its index as a difference, but only from an index that the placer has named', async () => {
    const node = new LocalPlacer('num-levels: 2\n');
    const root = node.tree(library);
    const { image: first } = await node.push(root, '/s/app/a');
    const offer = async (path: string) => {
      const scan = scanFolder(root, { owners: 'root', latest: null, cacheDir: null });
      const image = { path, id: scan.id };
      await node.admit(node.ticket(path, scan));
      const { handlers } = new Sender(scan, join(node.dir, 'sent'));
      return { image, scan, index: await handlers.index({ ...image, bases: ['../x', first.id] }, Promise.resolve()) };
    };
    expect((await offer('/s/app/a')).index.base).toBeUndefined();
    writeFileSync(join(root, 'lib/0/0'), 'other');
    const foreign = await offer('/s/other/b');
    expect(await node.call('begin', foreign.image)).toEqual({ kind: 'no-index' });
    expect(await node.call('storeIndex', { ...foreign.image, ...foreign.index })).toEqual({ kind: 'wrong' });

    const { image, index, scan } = await offer('/s/app/b');
    expect(await node.call('begin', image)).toEqual({ kind: 'no-index', bases: [first.id] });
    expect(index.data.length).toBeLessThan(200);
    const wrong = { ...image, base: first.id, data: writeDifference([]) };
    expect(await node.call('storeIndex', wrong)).toEqual({ kind: 'wrong' });
    expect(await node.call('storeIndex', { ...image, ...index })).toEqual({ kind: 'done' });
    expect(inflateSync((await node.call('index', image)).data).equals(scan.index())).toBe(true);
  });
});

it('a difference restores the text, in whatever order its lines are', async () => {
  const lines = fc.array(fc.tuple(fc.nat(2), fc.constantFrom('a', 'a/b', 'a.b', 'b', ' "/')), { maxLength: 8 });
  const common = 'd "/m"\n'.repeat(60);
  const text = fc.tuple(lines, lines).map((parts) => {
    const [head, tail] = parts.map((part) => part.map(([size, name]) => `f ${size} "/${name}"\n`).join(''));
    return Buffer.from(head + common + tail);
  });
  let found = 0;
  await fc.assert(
    fc.property(text, text, (base, next) => {
      const edits = editsBetween(base, next);
      if (edits === null) return;
      found += 1;
      expect(String(applyDifference(base, writeDifference(edits), next.length))).toBe(String(next));
      for (const { removed, added } of edits) expect(`${removed}${added}`).toMatch(/^(?:[df] .*\n)+$/);
    }),
  );
  expect(found).toBeGreaterThan(0);
  expect(editsBetween(Buffer.from('d "/a"\n'), Buffer.from('d "/b"\n'))).toBeNull();
});

it('a patch makes the hard links of a changed file again, and keeps a folder whose attributes have changed', () => {
  const read = (...lines: readonly string[]): readonly Entry[] =>
    readIndex(Buffer.from(['stellwerk-index 2', 'd 0755 0 0 0 "/"', ...lines, ''].join('\n')));
  const rest = ['d 0755 0 0 0 "/b"', 'h 0 0 "/a/file" "/b/name"', 'd 0755 0 0 0 "/c"'];
  const removed = read('d 0755 0 0 0 "/a"', 'f 0644 0 0 0 0 - "/a/file"', 'd 0755 0 0 0 "/x"', 'l 0 0 "y" "/x/y"');
  const entries = read('d 0700 0 0 0 "/a"', 'f 0600 0 0 0 0 - "/a/file"', ...rest);
  const patch = patchOf(entries, removed.slice(1), new Set(['/a', '/a/file']), []);
  expect(Object.entries(patch).map(([key, list]) => `${key} ${list.map(({ path }: Entry) => path)}`)).toEqual([
    'obsolete /x/y,/x,/a/file',
    'opened /,/a,/x',
    'shrunk /',
    'pending /,/a,/a/file,/b,/b/name',
  ]);
});
