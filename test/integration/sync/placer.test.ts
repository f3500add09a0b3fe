import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { deflateSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { chunkBytes, digestOf } from '../../../src/native/sync.ts';
import { generateKey } from '../../../src/ssh/private-key.ts';
import { keyText } from '../../../src/ssh/public-key.ts';
import { signText } from '../../../src/ssh/signature.ts';
import { loadShares } from '../../../src/sync/placer/config.ts';
import { grantText } from '../../../src/sync/trust/grant.ts';
import { skipped } from '../../support/skipped.ts';
import { isThorough } from '../../support/thorough.ts';
import { ci, LocalPlacer } from '../../sync/local-placer.ts';
import { describeTree } from '../../sync/trees.ts';

const MiB = 2 ** 20;
const refused = (pattern: RegExp, code?: 'key') => ({
  kind: 'refused',
  error: expect.stringMatching(pattern),
  ...(code && { code }),
});
const noRoot = skipped(process.getuid?.() === 0, 'owners of synced files', 'needs root');
const visible = (folder: string) => readdirSync(folder).filter((name) => !name.startsWith('.'));

describe('placing', () => {
  it('keeps names of any bytes, empty entries, holes, modes, links and sizes around a chunk', async () => {
    const node = new LocalPlacer();
    const name = fc.uint8Array({ minLength: 1, maxLength: 12, min: 1 }).map((bytes) =>
      Buffer.from(bytes)
        .toString('latin1')
        .replace(/^\.|\//g, '_'),
    );
    const entry = fc.record({
      name,
      kind: fc.constantFrom('folder', 'link', 'random', 'zeros', 'same'),
      size: fc.constantFrom(0, 1, chunkBytes - 1, chunkBytes, chunkBytes + 1, 5 * chunkBytes),
      mode: fc.constantFrom(0o755, 0o700, 0o1777),
    });
    await fc.assert(
      fc.property(fc.uniqueArray(entry, { selector: (each) => each.name, maxLength: 8 }), async (entries) => {
        const root = node.tree({});
        let folder = root;
        for (const { name, kind, size, mode } of entries) {
          const path = Buffer.from(`${folder}/${name}`, 'latin1');
          if (kind === 'link') symlinkSync(Buffer.from(`/../${name}`, 'latin1'), path);
          else if (kind === 'folder') mkdirSync(path);
          else writeFileSync(path, kind === 'random' ? randomBytes(size) : Buffer.alloc(size, kind === 'same' ? 7 : 0));
          if (kind !== 'link') chmodSync(path, mode);
          if (kind === 'folder') folder += `/${name}`;
        }
        const image = String(node.nowMs);
        await node.push(root, `/s/${image}`);
        expect(describeTree(node.at(image))).toEqual(describeTree(root));
      }),
      { numRuns: 30 },
    );
  });

  it('sends a repeated chunk once and zeros not at all', async () => {
    const node = new LocalPlacer();
    const same = randomBytes(1000);
    expect((await node.push(node.tree({ a: same, b: same, hole: Buffer.alloc(8 * MiB) }), '/s/a')).sent).toBe(1000);
    expect(statSync(node.at('a/hole')).blocks).toBeLessThan(16);
  });

  it('links unchanged and moved files, and copies a file whose mode has changed', async () => {
    const node = new LocalPlacer();
    const [same, moved, other] = [randomBytes(MiB), randomBytes(MiB), randomBytes(MiB)];
    await node.push(node.tree({ same, moved, other }), '/s/a');
    const before = describeTree(node.at('a'));
    const next = node.tree({ same, 'lib/moved': moved, other, added: 77 });
    chmodSync(join(next, 'other'), 0o700);
    expect((await node.push(next, '/s/b')).sent).toBe(77);
    expect(['same', 'moved', 'other'].map((name) => statSync(node.at(`a/${name}`)).nlink)).toEqual([2, 2, 1]);
    expect([describeTree(node.at('a')), describeTree(node.at('b'))]).toEqual([before, describeTree(next)]);
  });

  it('finds files in older images, and links the one with the same path among equal ones', async () => {
    const node = new LocalPlacer();
    const same = randomBytes(1000);
    const root = node.tree({ a: same, 'b "c"': same });
    chmodSync(join(root, 'a'), 0o700);
    await node.push(root, '/s/a');
    await node.push(node.tree({ other: 1 }), '/s/b');
    expect((await node.push(root, '/s/c')).sent).toBe(0);
    expect(['a', 'b "c"'].map((name) => statSync(node.at(`c/${name}`)).nlink)).toEqual([2, 2]);
  });

  it('links the unchanged ones among many small files, and notices a change that keeps size and time', async () => {
    const node = new LocalPlacer();
    const names = Array.from({ length: 100 }, (_, index) => `d${index % 3}/f${index}`);
    const files = Object.fromEntries(names.map((name, index) => [name, randomBytes(1 + 37 * index)]));
    await node.push(node.tree(files), '/s/a');
    const before = describeTree(node.at('a'));
    const next = node.tree({ ...files, 'd1/f40': randomBytes(1481) });
    expect((await node.push(next, '/s/b')).sent).toBe(1481);
    expect(names.filter((name) => statSync(node.at(`b/${name}`)).nlink !== 2)).toEqual(['d1/f40']);
    expect([describeTree(node.at('a')), describeTree(node.at('b'))]).toEqual([before, describeTree(next)]);
  });

  it('does not inherit a damaged file, and serves nothing through a link in a placed image', async () => {
    const node = new LocalPlacer();
    const root = node.tree({ 'd/file': 'right' });
    const { image } = await node.push(root, '/s/a');
    writeFileSync(node.at('a/d/file'), 'wrong');
    utimesSync(node.at('a/d/file'), 1_700_000_000, 1_700_000_000);
    expect((await node.push(root, '/s/b')).sent).toBe(5);
    expect(describeTree(node.at('b'))).toEqual(describeTree(root));
    rmSync(node.at('a/d'), { recursive: true });
    symlinkSync(node.tree({ file: 'secret' }), node.at('a/d'));
    await expect(node.call('piece', { ...image, piece: 0, only: null })).rejects.toThrow(/symbolic links/);
  });

  it('resumes after a restart and fetches only missing or damaged chunks', async () => {
    const node = new LocalPlacer();
    const root = node.tree({ big: 5 * MiB });
    const { send, image } = await node.begin(root, '/s/a');
    await send(3);
    await node.restart();
    const [tree] = readdirSync(node.at('.sync/incoming'));
    writeFileSync(node.at(`.sync/incoming/${tree}/big`), 'damage', { flag: 'r+' });
    await node.survey();
    expect(await send()).toBe(2 * MiB + chunkBytes);
    await node.call('finish', image);
    expect(describeTree(node.at('a'))).toEqual(describeTree(root));
  });

  it.skipIf(noRoot)('gives files to root, limits --owners keep, and leaves out set-id bits and pipes', async () => {
    const node = new LocalPlacer('owners: [1000-1001]');
    const root = node.tree({ file: 'x' });
    chownSync(join(root, 'file'), 1000, 1001);
    chmodSync(join(root, 'file'), 0o4750);
    execFileSync('mkfifo', [join(root, 'pipe')]);
    expect((await node.push(root, '/s/a')).scan).toMatchObject({ special: 1, setId: 1, private: 1 });
    expect(statSync(node.at('a/file'))).toMatchObject({ uid: 0, gid: 0, mode: 0o100750 });
    expect(readdirSync(node.at('a'))).toEqual(['file']);
    await node.push(root, '/s/b', 'append', 'keep');
    expect(statSync(node.at('b/file'))).toMatchObject({ uid: 1000, gid: 1001 });
    chownSync(join(root, 'file'), 5, 0);
    await expect(node.push(root, '/s/c', 'append', 'keep')).rejects.toThrow(/belongs to 5:0/);
  });

  it('takes over a folder of another tool only if it has the same content', async () => {
    const node = new LocalPlacer();
    await node.survey();
    const root = node.tree({ file: 'same' });
    for (const name of ['a', 'b']) cpSync(root, node.at(name), { recursive: true });
    expect((await node.push(root, '/s/a')).sent).toBe(0);
    await expect(node.push(node.tree({ file: 'diff' }), '/s/b')).rejects.toThrow(/exists with other content/);
    await node.admit(node.ticket('/s/b', { mode: 'remove' }));
    expect(readFileSync(node.at('b/file'), 'utf8')).toBe('same');
  });
});

describe('an agent that was taken over', () => {
  it('gets no invalid ticket stored', async () => {
    const node = new LocalPlacer('max-size: 1Mi');
    const other = generateKey();
    node.write('sync/keys/other.key', other.line);
    node.write('sync/configs/t.yaml', `directory: ${node.dir}/t\nupload-keys: [other]\n`);
    const good = node.ticket('/s/a');
    for (const [ticket, reason, code] of [
      [{ ...good, signature: '' }, /no signature of a supported key/],
      [{ ...good, text: good.text.replace('/s/a', '/s/b') }, /signature does not match/],
      [node.ticket('/s/a', {}, generateKey()), /SHA256:.* may not upload/, 'key'],
      [node.ticket('/s/a', {}, other), /may not upload/, 'key'],
      [node.ticket('/s/a', { cluster: 'two' }), /"two", not for "one"/],
      [node.ticket('/s/a', { time: node.nowMs + 300_000 }), /signed at 2.*Z, but the time here is 2.*Z/],
      [node.ticket('/s/a', { mode: 'replace' }), /append-only/],
      [node.ticket('/s/a', { bytes: MiB + 1 }), /max-size/],
      [node.ticket('/s/a/b'), /form \/s\/NAME$/],
      [node.ticket('/s/..'), /malformed/],
      [node.ticket('/s/.sync'), /malformed/],
      [node.ticket('/u/a'), /no share \/u/],
    ] as const) {
      expect(await node.admit(ticket)).toEqual(refused(reason, code));
      expect((await node.survey(ticket)).refusals).toEqual([expect.stringMatching(reason)]);
    }
    expect(await node.admit(good, 'other')).toEqual(refused(/only the key of other/, 'key'));
    expect(readdirSync(node.directory, { recursive: true }).sort()).toEqual([
      '.sync',
      '.sync/incoming',
      '.sync/indexes',
      '.sync/old',
    ]);
  });

  it('can neither place wrong bytes nor change a placed image', async () => {
    const node = new LocalPlacer();
    const root = node.tree({ file: 'right' });
    const { image, send } = await node.begin(root, '/s/a');
    const wrong = { ...image, piece: 0, only: null, data: Buffer.from('wrong') };
    expect(await node.call('storeIndex', { ...image, data: deflateSync('stellwerk-index 2\n') })).toEqual({
      kind: 'wrong',
    });
    expect(await node.call('write', wrong)).toEqual({ kind: 'wrong' });
    await expect(node.call('finish', image)).rejects.toThrow(/incomplete/);
    await expect(node.call('begin', { ...image, path: '/s/b' })).rejects.toThrow(/no valid ticket/);
    await expect(node.call('index', { ...image, id: '../ledger.json' })).rejects.toThrow(/no valid ticket/);
    expect(visible(node.directory)).toEqual([]);
    await send();
    await node.call('finish', image);
    await expect(node.call('write', wrong)).rejects.toThrow(/cannot be written/);
    const rival = node.ticket('/s/a');
    expect(await node.admit(rival)).toMatchObject(refused(/exists with other content/));
    await node.survey(rival);
    expect(await node.image('/s/a')).toMatchObject({ state: 'conflict', id: image.id });
    const method = fc.constantFrom(...(Object.keys(node.placer.handlers) as 'write'[]));
    const fields = fc.dictionary(
      fc.constantFrom('path', 'id', 'piece', 'only', 'data', 'ticket', 'tickets', 'grants'),
      fc.jsonValue(),
    );
    await fc.assert(
      fc.property(method, fields, async (name, more) => {
        await node.call(name, { ...wrong, ...(more as object) }).catch(() => {});
        expect(describeTree(node.at('a'))).toEqual(describeTree(root));
      }),
    );
  });

  const file = (path: string) => `f 0644 0 0 0 0 - "${path}"\n`;
  it.each([
    ['..', () => 'd 0755 0 0 0 "/.."\n', /invalid name/],
    ['a path through ..', () => file('/../out'), /parent/],
    ['a second root', () => file('/'), /invalid name/],
    ['a slash hidden in a wide character', () => file('/..\\u012fout'), /invalid path/],
    ['a file through a link', () => `l 0 0 ".." "/l"\n${file('/l/out')}`, /parent/],
    ['two equal paths', () => `l 0 0 "../out" "/a"\n${file('/a')}`, /repeated/],
    ['a set-user-id bit', () => 'f 4755 0 0 0 0 - "/a"\n', /invalid entry/],
    ['a size without digests', () => `f 0644 0 0 0 999999999999 ${'a'.repeat(64)} "/a"\n`, /size/],
    ['more bytes than its ticket', () => `f 0644 0 0 0 9 ${'a'.repeat(64)} "/a"\n`, /says 0 bytes/],
    [
      'a million folders',
      () => Array.from({ length: 1e6 }, (_, n) => `d 0755 0 0 0 "/${1e6 + n}"\n`).join(''),
      /more than/,
    ],
  ])('cannot use a signed index with %s', async (_, lines, reason) => {
    const node = new LocalPlacer();
    const index = Buffer.from(`stellwerk-index 2\nd 0755 0 0 0 "/"\n${lines()}`);
    const image = { path: '/s/a', id: digestOf(index) };
    await node.admit(node.ticket('/s/a', { ...image, indexBytes: index.length }));
    await node.call('storeIndex', { ...image, data: deflateSync(index, { level: 1 }) });
    expect(await node.call('begin', image)).toEqual({ kind: 'refused', reason: expect.stringMatching(reason) });
    expect([...visible(node.directory), ...visible(node.at('.sync/incoming'))]).toEqual([]);
  });

  it('can neither forge a grant nor restore a revoked one', async () => {
    const node = new LocalPlacer('num-levels: 2');
    const [master, anna] = [generateKey(), generateKey()];
    node.write('sync/master.key', master.line);
    const grant = (paths: string[], key = master) =>
      signText(
        grantText({ cluster: 'one', name: 'anna', holder: keyText(anna.publicKey), paths, time: ++node.nowMs }),
        key,
      );
    const may = async (path: string, ...grants: ReturnType<typeof grant>[]) => {
      node.grants = grants;
      await node.survey();
      return (await node.admit(node.ticket(path, {}, anna))).kind === 'accepted';
    };
    const shop = grant(['/s/shop']);
    expect([
      await may('/s/shop/1', grant(['/'], ci)),
      await may('/s/shop/1', shop),
      await may('/s/shop2/1', shop),
    ]).toEqual([false, true, false]);
    expect(await may('/s/shop/2', grant([]))).toBe(false);
    await node.restart();
    expect(await may('/s/shop/2', shop)).toBe(false);
    expect(await node.image('/s/shop/1')).toMatchObject({
      state: 'refused',
      reason: expect.stringContaining('may not upload'),
    });
  });
});

describe('replacing', () => {
  it('ignores an older ticket from an uploader or a peer, and cancels an older transfer', async () => {
    const node = new LocalPlacer('append-only: false\nnum-levels: 0');
    const first = await node.push(node.tree({ file: '1' }), '/s');
    const second = await node.begin(node.tree({ file: 3 * MiB }), '/s', 'replace');
    await second.send(1);
    const third = await node.push(node.tree({ file: '3' }), '/s', 'replace');
    await expect(second.send()).rejects.toThrow(/no valid ticket/);
    expect(await node.admit(second.ticket)).toEqual(refused(/ci signed a newer ticket/));
    await node.survey(first.ticket, second.ticket);
    expect(await node.image('/s')).toMatchObject({ state: 'ready', id: third.image.id });
    expect(readdirSync(join(node.dir, '.sync.s/incoming'))).toEqual([]);
  });

  it('never shows a reader a partial or missing image while it is replaced many times', async () => {
    // In memory, because each replacement waits for the disk.
    const directory = `/dev/shm/placer-${process.pid}`;
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const node = new LocalPlacer('append-only: false', directory);
    const trees = ['1', '2'].map((version) => node.tree({ a: version, 'd/b': version }));
    await node.push(trees[0]!, '/s/a');
    const loop = `while [ ! -e ${node.dir}/end ]; do cd ${node.at('a')} && cat a d/b; echo; done 2>&1 | sort -u`;
    const seen = text(spawn('sh', ['-c', loop], { timeout: 200_000 }).stdout);
    for (let round = 1; round <= (isThorough ? 1000 : 200); round++)
      await node.push(trees[round % 2]!, '/s/a', 'replace');
    node.write('end', '');
    expect(await seen).toBe('11\n22\n');
  });

  it('keeps a replaced tree for a minute, and as long as it is mounted', async () => {
    const node = new LocalPlacer('append-only: false');
    await node.push(node.tree({ file: 'old' }), '/s/a');
    const user = spawn('unshare', [
      '-Urm',
      'sh',
      '-c',
      `mount --bind ${node.at('a')} /mnt && echo && read end; cat /mnt/file`,
    ]);
    await once(user.stdout, 'readable');
    for (const file of ['newer', 'newest']) await node.push(node.tree({ file }), '/s/a', 'replace');
    const left = () => node.placer.sweep().then(() => readdirSync(node.at('.sync/old')).length);
    expect(await left()).toBe(2);
    node.nowMs += 60_001;
    expect(await left()).toBe(1);
    user.stdin.end();
    expect((await Promise.all([text(user.stdout), once(user, 'exit')]))[0]).toBe('\nold');
    expect(await left()).toBe(0);
  });

  it('runs the check without a network and without write access', async () => {
    const node = new LocalPlacer(
      `check: [sh, -c, 'exec 2>&1; chmod 777 @{path}/file; touch new; cut -s -d: -f1 /proc/net/dev | grep -E "lo|eth|en"; exit 3']`,
    );
    await expect(node.push(node.tree({ file: '' }), '/s/a')).rejects.toThrow(
      /exit code 3: chmod.*Read-only.*touch.*Read-only file system \| +lo$/,
    );
    expect(await node.image('/s/a')).toMatchObject({ state: 'refused', isPlaced: false, isComplete: true });
    node.nowMs += 600_001;
    await node.survey();
    expect(readdirSync(node.at('.sync/incoming'))).toEqual([]);
  });
});

describe('cleaning', () => {
  it('removes nothing while an input is unclear or with --plan, and later only what the rules release', async () => {
    const node = new LocalPlacer();
    for (const name of ['a', 'b', 'c', 'd']) await node.push(node.tree({ name }), `/s/${name}`);
    node.nowMs += 3 * 86_400_000;
    const config = `auto-clean: true\nkeep-list-file: ${node.dir}/keep\n`;
    node.configure(`${config}keep-recent: soon`);
    expect((await node.survey()).shares[0]?.problems).toEqual([expect.stringMatching(/s.yaml:6:14: keep-recent: /)]);
    node.configure(config);
    expect((await node.survey()).shares[0]?.problems).toEqual([
      expect.stringMatching(/no image is removed: keep-list-file .*ENOENT/),
    ]);
    node.write('keep', 'a\n');
    await node.restart();
    expect((await node.call('clean', { plan: true })).lines.map(({ action }) => action)).toEqual([
      'keep',
      'remove',
      'remove',
      'keep',
    ]);
    expect(visible(node.directory)).toEqual(['a', 'b', 'c', 'd']);
    await node.call('clean', { plan: false });
    expect([visible(node.directory), visible(node.at('.sync/old'))]).toEqual([['a', 'd'], []]);
    expect((await node.image('/s/b'))?.state).toBe('removed');
  });

  it('keeps an image that has come into use during the upload of its successor', async () => {
    const node = new LocalPlacer();
    node.configure(`auto-clean: true\nkeep-min-directories: 1\nkeep-recent: 0s\nkeep-list-file: ${node.dir}/keep`);
    node.write('keep', '');
    await node.push(node.tree({ a: 1 }), '/s/a');
    const { image, send } = await node.begin(node.tree({ b: 1 }), '/s/b');
    await send();
    node.write('keep', 'a\nb\n');
    await node.call('finish', image);
    expect(visible(node.directory)).toEqual(['a', 'b']);
  });

  it('reads the configs of lithos for an upload only if it would remove an image', async () => {
    const node = new LocalPlacer();
    node.configure(`auto-clean: true\nkeep-min-directories: 0\nkeep-recent: 0s\nkeep-list-file: ${node.dir}/keep`);
    node.write('keep', 'a\n');
    await node.push(node.tree({ a: 1 }), '/s/a');
    node.write('master.yaml', 'unknown-key: 1');
    const quickly = async () => {
      await node.restart();
      return node.call('survey', { tickets: [], grants: [], isQuick: true });
    };
    expect(await quickly()).toMatchObject({ shares: [{ problems: [], images: [{ state: 'ready' }] }], againMs: 3_000 });
    node.write('keep', '');
    expect((await quickly()).shares[0]?.problems).toEqual([expect.stringMatching(/^no image is removed: .*master/)]);
    expect(visible(node.directory)).toEqual(['a']);
  });

  it('leaves the configs of lithos and the retention rules of a large share to a later survey', async () => {
    const node = new LocalPlacer();
    node.configure(`auto-clean: true\nkeep-min-directories: 0\nkeep-recent: 0s\nkeep-list-file: ${node.dir}/keep`);
    const names = Array.from({ length: 21 }, (_, at) => `i${at}`);
    node.write('keep', names.join('\n'));
    for (const name of names) await node.push(node.tree({ name }), `/s/${name}`);
    const survey = (depth: object) => node.call('survey', { tickets: [], grants: [], ...depth });
    expect((await survey({})).againMs).toBe(6 * 3_600_000);

    node.write('keep', names.slice(1).join('\n'));
    for (const depth of [{ isQuick: true }, { isAfterChange: true }]) {
      await node.restart();
      const { shares, againMs } = await survey(depth);
      expect([new Set(shares[0]?.images.map(({ state }) => state)), againMs]).toEqual([new Set(['ready']), 60_000]);
    }
    await node.admit(node.ticket('/s/i0', { mode: 'remove' }));
    expect(visible(node.directory)).toEqual(names.slice(1).sort());

    node.write('keep', names.slice(2).join('\n'));
    await survey({ isAfterChange: true });
    expect(visible(node.directory)).toContain('i1');
    await survey({});
    expect(visible(node.directory)).toEqual(names.slice(2).sort());
  });

  it('fetches a deleted image again only if it is named, and delays a removal while it is', async () => {
    const node = new LocalPlacer();
    node.configure(`keep-list-file: ${node.dir}/keep`);
    node.write('keep', '');
    for (const name of ['a', 'b']) await node.push(node.tree({ name }), `/s/${name}`);
    rmSync(node.at('a'), { recursive: true });
    expect(await node.image('/s/a')).toMatchObject({ state: 'removed', reason: 'it was deleted on this host' });
    node.write('keep', 'a\nb\n');
    expect(await node.image('/s/a')).toMatchObject({ state: 'wanted', isUrgent: true });
    await node.admit(node.ticket('/s/b', { mode: 'remove' }));
    expect(existsSync(node.at('b'))).toBe(true);
    node.write('keep', '');
    await node.survey();
    expect(existsSync(node.at('b'))).toBe(false);
  });
});

describe('share configs', () => {
  it('let grant-keys upload and grant rights to their own share only', async () => {
    const node = new LocalPlacer('grant-keys: [host]');
    const [host, anna] = [generateKey(), generateKey()];
    node.write('sync/keys/host.key', host.line);
    node.write('sync/configs/t.yaml', `directory: ${node.dir}/t\n`);
    const grant = { cluster: 'one', name: 'anna', holder: keyText(anna.publicKey), paths: ['/'], time: node.nowMs };
    node.grants = [signText(grantText(grant), host)];
    for (const key of [host, anna]) {
      expect(await node.admit(node.ticket('/s/a', {}, key))).toMatchObject({ kind: 'accepted' });
      expect(await node.admit(node.ticket('/t/a', {}, key))).toEqual(refused(/may not upload/, 'key'));
    }
  });

  it('may use all keys of ciruela, and key files with comments and CRLF', () => {
    const node = new LocalPlacer();
    node.write('sync/peers.txt', 'alpha\n');
    node.write('sync/keys/ci.key', `\ufeff# build host\r\n\r\n${ci.line.trim()} ci@build\r\n`);
    node.write(
      'sync/configs/s.yaml',
      'directory: /srv/s\nappend_only: false\nnum-levels: 2\nupload-keys: [ci]\ndownload-keys: []\nauto-clean: true\nkeep-list-file: /srv/keep\nkeep-min-directories: 3\nkeep-max-directories: 9\nkeep-recent: 1 day\n',
    );
    expect(loadShares(node.settings)).toMatchObject([
      {
        problems: [],
        share: {
          appendOnly: false,
          numLevels: 2,
          keepRecent: 86_400_000,
          keys: new Map([[keyText(ci.publicKey), 'ci']]),
        },
      },
    ]);
  });

  it.each([
    ['named keys', '/s/a', 'append', 'append-only: true\nnum-levels: 1\nupload-keys: [anna, build_2]'],
    ['replacement', '/s/a', 'replace', 'num-levels: 1\nappend-only: false\nupload-keys: [build_2]'],
    [
      'master.key and cleaning',
      '/s/a/1',
      'append',
      'num-levels: 2\nappend-only: true\nauto-clean: true\nkeep-recent: 1 min',
    ],
  ] as const)('of ciruela with %s accept an upload', async (_, path, mode, config) => {
    const node = new LocalPlacer();
    node.write('sync/keys/anna.key', generateKey().line);
    node.write(
      config.includes('upload-keys') ? 'sync/keys/build_2.key' : 'sync/master.key',
      generateKey().line + ci.line,
    );
    node.write('sync/configs/s.yaml', `# comment\ndirectory: ${node.directory}\n${config}\n`);
    // An empty file does not depend on the free space of this host.
    await node.push(node.tree({ file: '' }), path, mode);
    expect((await node.survey()).shares).toMatchObject([{ problems: [], images: [{ path, state: 'ready' }] }]);
  });

  it('are refused if others may write them or if their folders overlap', () => {
    const node = new LocalPlacer();
    chmodSync(join(node.dir, 'sync/keys/ci.key'), 0o664);
    expect(loadShares(node.settings)).toMatchObject([
      { problems: [expect.stringContaining('chmod go-w')], share: { keys: { size: 0 } } },
    ]);
    node.write('sync/configs/t.yaml', `directory: ${node.at('inner')}\n`);
    expect(loadShares(node.settings).map(({ share }) => share)).toEqual([null, null]);
  });
});
