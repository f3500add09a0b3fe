import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { pack } from '../../../src/apps/project/image/pack.ts';
import { digestsOfBytes, type Item, Tree } from '../../../src/apps/project/image/tree.ts';
import { baseOf, entriesIn, layersSignOf, placesOfRoot, rootOfImage } from '../../../src/config/layers.ts';
import { resolveInView } from '../../../src/config/view.ts';
import { imageStream } from '../../../src/features/backups/image.ts';
import * as native from '../../../src/native/sync.ts';
import { editsBetween, writeDifference } from '../../../src/sync/image/difference.ts';
import { IndexTable } from '../../../src/sync/image/index-table.ts';
import { Ledger } from '../../../src/sync/placer/ledger.ts';
import { minSpareFiles } from '../../../src/sync/placer/spares.ts';
import { runAsAgent } from '../../support/as-agent.ts';
import { skipped } from '../../support/skipped.ts';
import { LocalPlacer } from '../../sync/local-placer.ts';
import { describeTree } from '../../sync/trees.ts';

type Changes = Readonly<Record<string, Item | null>>;

const folder: Item = { kind: 'folder' };
const link = (target: string): Item => ({ kind: 'link', target });

function file(text: string, inode?: number): Item {
  const content = Buffer.from(text);
  const attributes = { uid: 0, gid: 0, mode: 0o644, mtime: 7, ...(inode && { inode }) };
  const digests = digestsOfBytes(content);
  return { kind: 'file', isExecutable: false, mtime: 7, size: content.length, digests, content, attributes };
}

const library = (version: string, count = minSpareFiles): Changes =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`/lib/${at % 5}/${at}`, file(`${version} ${at}`)]));

const first: Changes = {
  ...library('library'),
  ...{ '/proc': folder, '/app/main': file('one'), '/app/old/deep/file': file('old'), '/app/etc': link('/etc') },
  ...{ '/app/twin-a': file('twin', 1), '/app/twin-b': file('twin', 1), '/app/single': file('single') },
};

/** Null removes a path with everything below it. */
function scanOf(changes: Changes, keepsAttributes = true) {
  const isReplaced = (path: string) =>
    Object.keys(changes).some((top) => changes[top]?.kind !== 'folder' && path.startsWith(`${top}/`));
  const tree = new Tree();
  const items = Object.entries({ ...first, ...changes });
  tree.addBelow(
    '/',
    items.flatMap(([path, item]) => (item === null || isReplaced(path) ? [] : [[path, item] as const])),
  );
  return pack(tree, 'an image', keepsAttributes).scan;
}

async function host(config = '') {
  const node = new LocalPlacer();
  const runtimeDir = join(node.dir, 'run');
  for (const name of ['run', 'sandboxes', 'processes']) mkdirSync(join(node.dir, name));
  node.write('master.yaml', `runtime-dir: ${runtimeDir}\n`);
  writeFileSync(layersSignOf({ runtimeDir }), '');
  rmSync(join(node.dir, 'sync/configs/s.yaml'));
  node.write('keep', '');
  const keys = `upload-keys: [ci]\nkeep-free: 0\nkeep-list-file: ${node.dir}/keep\n${config}`;
  node.write('sync/configs/apps.yaml', `directory: ${node.directory}\n${keys}`);
  const push = (name: string, changes: Changes) => node.push(scanOf(changes), `/apps/${name}`);
  await push('a', {});
  const verify = async (name: string) =>
    (await node.call('verify', { path: `/apps/${name}`, depth: 'changed' })).damage;
  const stored = () => readdirSync(node.directory).filter((name) => name !== '.sync');
  return { node, push, verify, stored, sign: layersSignOf({ runtimeDir }) };
}

/** What the kernel makes of an image, and which of its files have several names. */
function mounted(node: LocalPlacer, name: string) {
  const root = rootOfImage(node.at(name));
  const describeAll = (top: string) => [
    ...describeTree(top),
    ...['twin-a', 'twin-b', 'twin-c', 'single'].map((each, _, all) => {
      const inodeOf = (one: string) => statSync(join(top, 'app', one), { throwIfNoEntry: false })?.ino;
      return all.filter((other) => inodeOf(other) === inodeOf(each)).join();
    }),
  ];
  if (baseOf(root) === null) return describeAll(root);
  const point = mkdtempSync(join(node.dir, 'mount-'));
  execFileSync('mount', ['-t', 'overlay', 'overlay', '-o', `lowerdir=${root}:${baseOf(root)}`, point]);
  try {
    return describeAll(point);
  } finally {
    execFileSync('umount', [point]);
  }
}

/** The same image on a host whose tree cannot mount layers. */
async function whole(changes: Changes) {
  const { node, push, sign, stored } = await host();
  rmSync(sign);
  await push('b', changes);
  expect(stored()).toEqual(['a', 'b']);
  return node;
}

function editLedger(node: LocalPlacer, edit: (paths: Ledger['paths']) => void): void {
  const ledger = new Ledger(node.at('.sync/ledger.json'));
  edit(ledger.paths);
  ledger.save();
}

function pathsIn(places: Parameters<typeof entriesIn>[0], above = ''): readonly string[] {
  return [...entriesIn(places)].flatMap(([name, inner]) => {
    const isFolder = statSync(inner[0] ?? '', { throwIfNoEntry: false })?.isDirectory() && name.toString() !== 'etc';
    return [`${above}/${name}`, ...(isFolder ? pathsIn(inner, `${above}/${name}`) : [])];
  });
}

describe.skipIf(skipped(process.getuid?.() === 0, 'layers', 'it needs root'))('a layer', () => {
  const cases: Readonly<Record<string, Changes>> = {
    'a changed file': { '/app/main': file('two') },
    'a removed file and a removed folder': { '/app/main': null, '/app/old': null },
    'a folder that is emptied and filled again': { '/app/old/deep': null, '/app/old/new': file('new') },
    'entries that change their kind': { '/app/old': file('flat'), '/app/main': folder, '/app/etc': folder },
    'a change of a file with two names': { '/app/twin-a': file('new', 1), '/app/twin-b': file('new', 1) },
    'further names of unchanged files': { '/app/twin-c': file('twin', 1) },
    'names that part': { '/app/twin-a': file('own'), '/app/twin-b': file('twin') },
    'a moved file': { '/app/single': null, '/lib/single': file('single') },
  };

  it.each(Object.entries(cases))('shows %s as a whole image does', async (_, changes) => {
    const [{ node, push, verify, stored }, other] = [await host(), await whole(changes)];
    const { image, scan, sent } = await push('b', changes);
    expect(stored()).toEqual(['.b.layer', 'a']);
    expect(existsSync(node.at('.b.layer/changes/lib/0'))).toBe(false);
    expect(sent).toBeLessThan(10);
    expect(mounted(node, 'b')).toEqual(mounted(other, 'b'));
    expect(pathsIn(placesOfRoot(rootOfImage(node.at('b')))).toSorted()).toEqual(pathsIn([other.at('b')]).toSorted());
    await node.restart();
    await node.survey();
    node.nowMs += 2 * 86_400_000;
    expect(await verify('b')).toBe(null);
    // Peers and backups get all of it. Both verify the pieces.
    const { data } = await node.call('piece', { ...image, piece: 0, only: null });
    expect(data).toEqual(scan.read?.(new IndexTable(scan.index()).pieces.at(0) ?? []));
    const streamOf = ({ directory }: LocalPlacer) => Buffer.concat([...imageStream(directory, image.path, image.id)]);
    expect(streamOf(node).equals(streamOf(other))).toBe(true);
  });

  it('is exported for a backup by the agent, which reads closed folders only by its capability', async () => {
    const { node, push } = await host();
    const { image } = await push('b', { '/app/main': file('two'), '/app/new': file('new') });
    chmodSync(node.dir, 0o755);
    const exported = runAsAgent(['backups', 'export-image', node.directory, image.path, image.id]);
    expect(exported.equals(Buffer.concat([...imageStream(node.directory, image.path, image.id)]))).toBe(true);
  });

  it('does not lead to the host through a link of its base that has become a folder', async () => {
    const { node, push } = await host();
    await push('b', { '/app/etc': folder, '/app/main': null });
    const kindOf = (path: string) => resolveInView({ root: rootOfImage(node.at('b')), mounts: new Map() }, path).kind;
    expect(['/app/etc', '/app/single', '/app/etc/passwd', '/app/main'].map(kindOf)).toEqual([
      'found',
      'found',
      'refused',
      'refused',
    ]);
  });

  it('never lies on another layer, and takes the files of the earlier ones', async () => {
    const { node, push } = await host();
    const earlier = { '/app/main': file('two'), '/app/large': file('large'.repeat(100_000)) };
    await push('b', earlier);
    const changes = { ...earlier, '/app/more': file('more') };
    expect((await push('c', changes)).sent).toBe(4);
    rmSync(node.at('.b.layer'), { recursive: true });
    expect(mounted(node, 'c')).toEqual(mounted(await whole(changes), 'b'));
  });

  it('keeps its index as a difference from that of its base, and gives that only to a host with the base', async () => {
    const { node, sign } = await host();
    const base = scanOf({});
    const upload = async (name: string) => {
      const changes = { '/app/main': file(name) };
      const [scan, path] = [scanOf(changes), `/apps/${name}`];
      await node.admit(node.ticket(path, scan));
      expect(await node.call('begin', { path, id: scan.id })).toMatchObject({
        bases: expect.arrayContaining([base.id]),
      });
      const data = writeDifference(editsBetween(base.index(), scan.index()) ?? []);
      await node.call('storeIndex', { path, id: scan.id, base: base.id, data });
      const needs = await node.call('begin', { path, id: scan.id });
      for (const [piece, only] of needs.kind === 'needs' ? needs.missing : [])
        await node.call('write', { path, id: scan.id, piece, only, data: Buffer.from(name) });
      expect(await node.call('finish', { path, id: scan.id })).toEqual({ kind: 'done' });
      await node.restart();
      await node.survey();
      return { image: { path, id: scan.id }, data, text: scan.index() };
    };
    const { image, data, text } = await upload('b');
    expect(await node.call('index', { ...image, bases: [base.id] })).toEqual({ data, base: base.id });
    expect(inflateSync((await node.call('index', image)).data).equals(text)).toBe(true);
    rmSync(sign);
    const other = await upload('c');
    expect(inflateSync(readFileSync(node.at(`.sync/indexes/${other.image.id}`))).equals(other.text)).toBe(true);
  });

  it('is not made for a large change, or for an image that is not mounted as an overlay', async () => {
    const { node, push, stored } = await host();
    await push('b', library('changed', 400));
    await node.push(scanOf({ '/app/main': file('two') }, false), '/apps/c');
    expect(stored()).toEqual(['a', 'b', 'c']);
  });

  it('becomes a whole image if its upload is interrupted', async () => {
    const { node, push, stored } = await host();
    const changes = { '/app/main': file('two'), '/app/old': null };
    await (await node.begin(scanOf(changes), '/apps/b')).send();
    await node.restart();
    expect((await push('b', changes)).sent).toBe(0);
    expect(stored()).toEqual(['a', 'b']);
    expect(mounted(node, 'b')).toEqual(mounted(await whole(changes), 'b'));
  });

  it('keeps its base until it goes itself', async () => {
    const { node, push, stored } = await host('auto-clean: true\nkeep-recent: 1 min\nkeep-min-directories: 0\n');
    await push('b', { '/app/main': file('two') });
    node.write('keep', 'b\n');
    node.nowMs += 120_000;
    await node.admit(node.ticket('/apps/a', { mode: 'remove' }));
    expect((await node.call('clean', { plan: false })).lines).toContainEqual({
      path: '/apps/a',
      action: 'keep',
      reason: 'base of /apps/b',
    });
    expect(stored()).toEqual(['.b.layer', 'a']);
    node.write('keep', '');
    await node.call('clean', { plan: false });
    expect(stored()).toEqual([]);
    expect(readdirSync(node.at('.sync/indexes'))).toEqual([]);
  });

  it('keeps its base while it is being built', async () => {
    const { node, stored, verify } = await host();
    const { image, send } = await node.begin(scanOf({ '/app/main': file('two') }), '/apps/b');
    await send();
    await node.admit(node.ticket('/apps/a', { mode: 'remove' }));
    expect(await node.call('finish', image)).toEqual({ kind: 'done' });
    expect(stored()).toEqual(['.b.layer', 'a']);
    expect(await verify('b')).toBe(null);
  });

  it('releases its base if its upload is given up', async () => {
    const { node, stored } = await host();
    await (await node.begin(scanOf({ '/app/main': file('two') }), '/apps/b')).send();
    for (const path of ['/apps/a', '/apps/b']) await node.admit(node.ticket(path, { mode: 'remove' }));
    await node.survey();
    expect(stored()).toEqual([]);
  });

  it('is not displaced by its base under keep-min-directories', async () => {
    const { node, push, stored } = await host('auto-clean: true\nkeep-recent: 1 min\nkeep-min-directories: 1\n');
    await push('b', { '/app/main': file('two') });
    node.nowMs += 120_000;
    await node.call('clean', { plan: false });
    expect(stored()).toEqual(['.b.layer', 'a']);
  });

  it('does not lie on a former base that has come back as a layer', async () => {
    const { node, push, stored } = await host();
    await push('b', { '/app/main': file('two') });
    await push('c', { '/app/main': file('three') });
    rmSync(node.at('a'), { recursive: true });
    await node.survey();
    await push('b', { '/app/main': file('two') });
    const { image, send } = await node.begin(scanOf({}), '/apps/a');
    await send();
    await node.call('finish', image);
    expect(stored()).toEqual(['.a.layer', '.b.layer', '.c.layer']);
    // The newest image decides which base is tried first.
    await node.admit(node.ticket('/apps/c', scanOf({ '/app/main': file('three') })));
    const changes = { '/app/more': file('more') };
    await push('d', changes);
    expect(mounted(node, 'd')).toEqual(mounted(await whole(changes), 'b'));
  });

  it('is damaged if its base is a layer', async () => {
    const { node, push } = await host();
    const { image } = await push('b', { '/app/main': file('two') });
    await push('c', { '/app/main': file('three') });
    await node.restart();
    editLedger(node, (paths) => Object.assign(paths.get('/apps/c')!.placed!.layer!, { base: image }));
    expect(await node.image('/apps/c')).toMatchObject({ damage: 'its base /apps/b is missing' });
  });

  it('gives way to a spare on a host without whiteouts', async () => {
    const refusal = vi.spyOn(native, 'makeWhiteouts').mockImplementation(() => {
      throw Object.assign(new Error('not permitted'), { code: 'EPERM' });
    });
    onTestFinished(() => refusal.mockRestore());
    const { node, push, stored } = await host();
    await push('b', { '/app/main': null });
    await node.placer.makeSpares();
    expect(stored()).toEqual(['a', 'b']);
    expect(readdirSync(node.at('.sync/incoming'))).toHaveLength(1);
  });

  it('is removed when a host that has forgotten it fetches the whole image', async () => {
    const { node, push, stored, sign } = await host();
    await push('b', { '/app/main': file('two') });
    await node.restart();
    editLedger(node, (paths) => paths.delete('/apps/b'));
    rmSync(sign);
    await push('b', { '/app/main': file('two') });
    expect(stored()).toEqual(['a', 'b']);
  });

  it('is removed together with a whole image of its name', async () => {
    const { node, stored } = await host();
    cpSync(node.at('a/app'), node.at('.a.layer/changes/app'), { recursive: true });
    await node.admit(node.ticket('/apps/a', { mode: 'remove' }));
    expect(stored()).toEqual([]);
  });

  it('does not lie on a damaged base', async () => {
    const { node, push, stored } = await host();
    node.nowMs += 60_000;
    writeFileSync(node.at('a/app/single'), 'broken');
    utimesSync(node.at('a/app/single'), 7, 7);
    node.nowMs = Date.now() + 20_000;
    await push('b', { '/app/main': file('two') });
    expect(stored()).toEqual(['a', 'b']);
    expect(await node.image('/apps/a')).toMatchObject({ damage: '"/app/single" has changed' });
  });

  it.each<[string, (node: LocalPlacer) => void]>([
    ['"/app/single" has changed', (node) => writeFileSync(node.at('a/app/single'), 'broken')],
    ['"/app/main" has changed', (node) => writeFileSync(node.at('.b.layer/changes/app/main'), 'bad')],
    ['"/app/old" was added', (node) => rmSync(node.at('.b.layer/changes/app/old'))],
    ['the link to its base has changed', (node) => rmSync(node.at('.b.layer/base'))],
    ['its base /apps/a is missing', (node) => rmSync(node.at('a'), { recursive: true })],
  ])('is made whole at the same path if %s', async (damage, change) => {
    const { node, push, verify } = await host();
    const changes = { '/app/main': file('two'), '/app/old': null };
    await push('b', changes);
    const before = mounted(node, 'b');
    node.nowMs += 2 * 86_400_000;
    change(node);
    await node.survey();
    expect(await verify('b')).toBe(damage);
    await push('b', changes);
    rmSync(node.at('a'), { recursive: true, force: true });
    expect(await node.image('/apps/b')).toMatchObject({ state: 'ready', isRepaired: true });
    expect(rootOfImage(node.at('b'))).toBe(node.at('.b.layer/changes'));
    expect(mounted(node, 'b')).toEqual(before);
    expect(await verify('b')).toBe(null);
  });
});
