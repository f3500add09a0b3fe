// The scripts of `cp` run on this machine here, with GNU's programs and with those of BusyBox.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { InstanceView, ProcessView } from '../../../src/apps/model/api.ts';
import { alternativeText, type Mounts, warningsOf } from '../../../src/cli/cluster/containers/cp/notes.ts';
import { packed } from '../../../src/cli/cluster/containers/cp/pack.ts';
import { copyRequest } from '../../../src/cli/cluster/containers/cp/paths.ts';
import type { Start } from '../../../src/cli/cluster/containers/cp/program.ts';
import { unpackWords } from '../../../src/cli/cluster/containers/cp/scripts.ts';
import { emptyTally } from '../../../src/cli/cluster/containers/cp/tally.ts';
import { copyIn, copyOut } from '../../../src/cli/cluster/containers/cp/transfer.ts';
import { unpack } from '../../../src/cli/cluster/containers/cp/unpack.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

let top = '';
const at = (path: string): string => `${top}/${path}`;

beforeEach(() => {
  top = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'cp-')));
});
afterEach(() => fs.rmSync(top, { recursive: true }));

/** A value that begins with an arrow is a link. */
function write(files: Readonly<Record<string, string>>): void {
  for (const [path, content] of Object.entries(files)) {
    fs.mkdirSync(dirname(at(path)), { recursive: true });
    if (content.startsWith('→')) fs.symlinkSync(content.slice(1), at(path));
    else fs.writeFileSync(at(path), content);
  }
}

function read(folder: string): Record<string, string> {
  const entries = fs.readdirSync(at(folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isSymbolicLink()) return [[entry.name, `→${fs.readlinkSync(at(path))}`]];
    if (entry.isFile()) return [[entry.name, fs.readFileSync(at(path), 'utf8')]];
    const inner = Object.entries(read(path)).map(([name, content]) => [`${entry.name}/${name}`, content]);
    return inner.length > 0 ? inner : [[`${entry.name}/`, '']];
  });
  return Object.fromEntries(entries);
}

describe('the arguments', () => {
  it.each([
    ['shop/web.1:/a:b', 'x', false, { direction: 'out', name: 'shop/web.1', remote: '/a:b', local: 'x' }],
    ['./a:b', ':', false, { direction: 'in', name: undefined, remote: '.', local: './a:b' }],
    ['notes.txt:1', 'web:tmp', false, { direction: 'in', name: 'web', remote: 'tmp' }],
    ['c:/x', '.', false, { direction: 'out', name: 'c' }],
    ['c:\\x\\y', 'shop:/x', true, { direction: 'in', local: 'c:/x/y' }],
    ['c/web:/x', 'D:/y', true, { direction: 'out', name: 'c/web', local: 'D:/y' }],
  ])('%s %s name an instance and a local path', (source, destination, isWindows, request) => {
    expect(copyRequest(source, destination, isWindows)).toMatchObject(request);
  });

  it.each([
    ['a', 'b', 'one path must be in an instance'],
    ['a:/x', 'b:/y', 'both paths'],
    ['a:/x', '-', 'stellwerk exec'],
  ])('%s %s are refused', (source, destination, message) => {
    expect(() => copyRequest(source, destination, false)).toThrow(message);
  });
});

const missing = missingPrograms('busybox');

describe.skipIf(skipped(missing === null, 'the scripts of cp', missing ?? '')).each(['GNU', 'BusyBox'])(
  'with %s',
  (tools) => {
    const start: Start = async (argv) => {
      if (tools === 'BusyBox' && !fs.existsSync(at('bin'))) {
        fs.mkdirSync(at('bin'));
        execFileSync('busybox', ['--install', '-s', at('bin')]);
      }
      const env = { PATH: tools === 'BusyBox' ? at('bin') : process.env.PATH };
      const child = spawn(argv[0] ?? '', argv.slice(1), { cwd: top, env });
      child.stdin.on('error', () => {});
      const ended = Promise.all([once(child, 'close'), text(child.stderr)]);
      return {
        output: child.stdout.pipe(new PassThrough()),
        ended: ended.then(([[code], errors]) => ({ code, errors, hasMoreErrors: false })),
        feed: async (input) => void child.stdin.end(await buffer(input)),
        close: () => void child.stdin.end(),
      };
    };

    describe.each(['in', 'out'])('a copy %s', (direction) => {
      function copy(from: string, to: string, followsLink = false) {
        const usual = { start, followsLink, tally: emptyTally() };
        return direction === 'in'
          ? copyIn({ ...usual, local: at(from), remote: to })
          : copyOut({ ...usual, remote: from, local: at(to) });
      }

      it.each([
        ['a/f', 'b', { f: 'new', old: 'old' }],
        ['a/f', 'b/old', { old: 'new' }],
        ['a/f', 'b/g', { g: 'new', old: 'old' }],
        ['a', 'b', { 'a/f': 'new', old: 'old' }],
        ['a/', 'b/c/', { 'c/f': 'new', old: 'old' }],
        ['a/.', 'b', { f: 'new', old: 'old' }],
        ['link', 'b', { link: '→a', old: 'old' }],
        ['link/', 'b', { 'link/f': 'new', old: 'old' }],
      ])('of %s to %s goes where Docker puts it', async (from, to, result) => {
        write({ 'a/f': 'new', 'b/old': 'old', link: '→a' });
        await copy(from, to);
        expect(read('b')).toEqual(result);
      });

      it('keeps odd names, links, modes and times, also the second time', async () => {
        const names = [
          '-rf',
          'a b',
          'ü\n"$(x)',
          'back\\tslash',
          '*',
          '..x',
          '.hidden',
          `${'long'.repeat(40)}/${'x'.repeat(200)}`,
        ];
        const files = {
          ...Object.fromEntries(names.map((name) => [name, name])),
          'd/empty': '',
          up: '→d',
          far: `→/${'y'.repeat(150)}`,
        };
        write({
          ...Object.fromEntries(Object.entries(files).map(([name, content]) => [`a/${name}`, content])),
          'b/a/d/kept': 'old',
        });
        fs.chmodSync(at('a/a b'), 0o4750);
        fs.utimesSync(at('a/a b'), 1e9, 1e9);
        for (const _ of [1, 2]) await copy('a', 'b');
        expect(read('b/a')).toEqual({ ...files, 'd/kept': 'old' });
        expect(fs.statSync(at('b/a/a b'))).toMatchObject({ mode: 0o100750, mtimeMs: 1e12 });
        for (const name of ['-rf', 'back\\tslash']) await copy(`a/${name}`, 'b');
        expect(read('b')).toMatchObject({ '-rf': '-rf', 'back\\tslash': 'back\\tslash' });
      });

      it('follows the link that is its source only on request', async () => {
        write({ 'a/f': 'new', 'a/link': '→f', folder: '→a', file: '→a/f', 'b/old': 'old' });
        for (const name of ['folder', 'file']) await copy(name, 'b', true);
        expect(read('b')).toEqual({ 'folder/f': 'new', 'folder/link': '→f', file: 'new', old: 'old' });
      });

      it.each([
        ['none', 'b', 'none does not exist'],
        ['a/1', 'b/none/', 'there is no folder'],
        ['a', 'b/none/deeper', 'there is no folder'],
        ['a', 'b/1', 'is a file, so a folder cannot take its place'],
        ['a/.', 'b', 'b/2 is a folder, so a file cannot take its place'],
      ])('of %s to %s changes nothing', async (from, to, message) => {
        write({ 'a/1': 'new', 'a/2': 'new', 'a/3': 'new', 'b/1': 'old', 'b/2/f': 'old', 'b/3': 'old' });
        await expect(copy(from, to)).rejects.toThrow(message);
        expect(read('b')).toEqual({ 1: 'old', '2/f': 'old', 3: 'old' });
      });
    });

    it('an archive that ends after a whole file replaces nothing in the instance', async () => {
      write({ f: 'new', 'b/f': 'old' });
      const archive = await buffer(packed({ path: at('f'), followsLink: false, name: 'f' }, emptyTally()));
      const program = await start(unpackWords(at('b'), '.scratch'));
      await program.feed(Readable.from([archive.subarray(0, 3 * 512)]));
      expect((await program.ended).code).not.toBe(0);
      expect(read('b')).toEqual({ f: 'old' });
    });

    if (tools === 'GNU')
      it('a file that changes during a copy out replaces nothing', async () => {
        write({ log: 'x'.repeat(2e6), 'b/log': 'old' });
        const writing: Start = async (argv) => {
          const program = await start(argv);
          await once(program.output, 'readable');
          fs.appendFileSync(at('log'), 'y');
          return program;
        };
        const transfer = { start: writing, followsLink: false, tally: emptyTally(), remote: 'log' };
        await expect(copyOut({ ...transfer, local: at('b') })).rejects.toThrow('name a new destination');
        expect(read('b')).toEqual({ log: 'old' });
        expect((await copyOut({ ...transfer, local: at('b/new') })).changed).toHaveLength(1);
      });

    it('a copy out does not follow a link that an earlier one has left', async () => {
      write({ 'a/d/f': 'new', 'b/a/d': '→../../outside', 'outside/f': 'old' });
      const transfer = { start, followsLink: false, tally: emptyTally(), remote: 'a', local: at('b') };
      await expect(copyOut(transfer)).rejects.toThrow('b/a/d is a link');
      expect(read('outside')).toEqual({ f: 'old' });
    });
  },
);

describe('an archive from an instance', () => {
  type Entry = Parameters<ReturnType<typeof pack>['entry']>[0];
  const root: Entry = { name: './', type: 'directory' };

  function archiveOf(entries: readonly Entry[]): Promise<Buffer> {
    const archive = pack();
    for (const entry of entries) archive.entry({ ...entry }, entry.type ? '' : 'new');
    archive.finalize();
    return buffer(archive as AsyncIterable<Buffer>);
  }

  it.each<readonly [string, string | null, readonly Entry[]]>([
    ['a name with ..', null, [root, { name: '../outside/f' }]],
    ['a file below a link', null, [root, { name: 'l', type: 'symlink', linkname: '../outside' }, { name: 'l/f' }]],
    [
      'a file in place of a link',
      null,
      [root, { name: 'l', type: 'symlink', linkname: '../outside/f' }, { name: 'l' }],
    ],
    ['a link as its top', null, [{ name: '.', type: 'symlink', linkname: 'outside' }, { name: 'g' }]],
    ['only a link as its top', null, [{ name: '.', type: 'symlink', linkname: 'outside' }]],
    ['a hard link that leads out', null, [root, { name: 'l', type: 'link', linkname: '../outside/f' }]],
    ['another file than the source', 'f', [{ name: '.bashrc' }]],
  ])('with %s is refused', async (_, name, entries) => {
    write({ 'outside/f': 'old' });
    await expect(unpack(Readable.from([await archiveOf(entries)]), name, at('copy'), emptyTally())).rejects.toThrow();
    expect(read('outside')).toEqual({ f: 'old' });
  });

  it.each([0, 512, 514, 1024])('that ends after %i bytes is refused', async (length) => {
    const archive = (await archiveOf([{ name: 'f' }])).subarray(0, length);
    await expect(unpack(Readable.from([archive]), 'f', at('copy'), emptyTally())).rejects.toThrow(/empty|end/);
  });
});

describe('the notes', () => {
  const instances = [0, 1].map(
    (index) => ({ name: `web.${index}`, container: `${index}`, state: 'ready' }) as InstanceView,
  );
  const app = { processes: [{ instances } as unknown as ProcessView] };
  const mounts: Mounts = new Map([
    [
      '/data',
      { tag: 'Persistent', value: { path: '/volumes/files', mkdir: true, mode: 0, user: 0, group: 0, subpath: 'a' } },
    ],
    ['/data/tmp', { tag: 'Tmpfs', value: { size: 1, mode: 0 } }],
  ]);
  const warnings = (path: string) => warningsOf(app, instances[0] as InstanceView, mounts, path);

  it('warn of a copy outside the volumes', () => {
    expect(warnings('/data/x')).toEqual([]);
    for (const path of ['/data2', '/data/tmp/x'])
      expect(warnings(path)).toEqual([
        expect.stringMatching(/is not in a volume.*Volumes are at \/data\.$/),
        'Only web.0 has the copy, and not web.1.',
      ]);
  });

  it('name the command that needs no programs', () => {
    expect(alternativeText('shop', 'out', mounts, '/data/x')).toMatch(/stellwerk volumes fetch shop\/files a\/x$/);
  });
});
