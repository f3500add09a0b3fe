import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { machineIdOf, rootsOf } from '../../../src/features/backups/state/host.ts';
import { readManifest } from '../../../src/features/backups/state/manifest.ts';
import { checkBackup, needsPassphrase } from '../../../src/features/backups/state/read.ts';
import { restoreBackup } from '../../../src/features/backups/state/restore.ts';
import { noServices, type Services } from '../../../src/features/backups/state/services.ts';
import { type Swap, undoInterrupted } from '../../../src/features/backups/state/swap.ts';
import { writeBackup } from '../../../src/features/backups/state/write.ts';
import { runAsAgent } from '../../support/as-agent.ts';
import { skipped } from '../../support/skipped.ts';

const own = 'a'.repeat(32);
const nowMs = Date.UTC(2026, 0, 2, 3, 4, 5);
/** In a mount namespace of its own, so that the attempt changes nothing. */
const canMount = spawnSync('unshare', ['--mount', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt']).status === 0;
let dir = '';
let file = '';

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'backup-'));
  file = join(dir, 'backup');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function put(base: string, files: Readonly<Record<string, string>>): string {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, base, path)), { recursive: true });
    writeFileSync(join(dir, base, path), text);
  }
  return join(dir, base);
}

/** Creates a host with all the files that an agent writes. */
function host(base: string, more: Readonly<Record<string, string>> = {}): string {
  const root = put(base, {
    'etc/machine-id': `${own}\n`,
    'etc/verwalter/verwalter.yaml': 'cluster_key_file: /etc/verwalter/cluster.key\ntoken-file: /etc/tokens\n',
    'etc/verwalter/cluster.key': `${'5a'.repeat(32)}\n`,
    'etc/tokens': 'admin admin secret\n',
    'etc/lithos/sandboxes/app.yaml': 'image-dir: /srv\n',
    'var/lib/verwalter/life': '5000\n',
    'var/lib/verwalter/peers.json': '{"ip_addresses":["10.0.0.2:8379"],"nodes":1}\n',
    'var/lib/verwalter/schedule/schedule.json': '{}',
    'var/lib/verwalter/history/current.history': 'metrics',
    'var/lib/verwalter/render/roles.json': '{}',
    ...more,
  });
  chmodSync(join(root, 'etc/verwalter/cluster.key'), 0o640);
  return root;
}

async function save(base: string, passphrase: string | null = null, include: readonly string[] = []) {
  const about = { version: '0.2.0', createdMs: nowMs, hostname: 'node1', machineId: machineIdOf(base) };
  return writeBackup(file, { base, roots: rootsOf(base, include), withHistory: false, passphrase, about });
}

async function restore(
  base: string,
  more: { services?: Services; only?: readonly string[]; passphrase?: string } = {},
) {
  const passphrase = more.passphrase ?? null;
  const manifest = await checkBackup(file, passphrase);
  return restoreBackup({
    ...{ file, passphrase, manifest, base, only: [], services: noServices, nowMs },
    ...more,
    passphrase,
  });
}

const text = (base: string, path: string): string => readFileSync(join(base, path), 'utf8');

/** Every file with its content, to compare two states of a host. */
function contentOf(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map((name) => (lstatSync(join(folder, name)).isFile() ? `${name} ${text(folder, name)}` : name))
    .sort();
}

describe('a backup', () => {
  test('has the certificates of apps, but follows no link that the agent has made', async () => {
    const router = 'var/lib/stellwerk/state/router';
    await save(host('old', { [`${router}/certificates/a.pem`]: 'key', [`${router}/log/shop.log`]: 'line' }));
    const base = host('new');
    await restore(base, { only: [`/${router}/certificates`] });
    expect(contentOf(join(base, router))).toEqual(['certificates', 'certificates/a.pem key']);
    rmSync(join(base, router), { recursive: true });
    symlinkSync(join(base, 'etc'), join(base, router));
    await expect(restore(base)).rejects.toThrow('router is a symbolic link');
    await expect(save(base)).rejects.toThrow('router is a symbolic link');
  });

  test.skipIf(skipped(process.geteuid?.() === 0, 'a backup by the agent', 'needs root'))(
    'has the paths below a closed folder, which the agent reads only by its capability',
    () => {
      const base = host('old', {
        'etc/verwalter/verwalter.yaml': 'token-file: /srv/closed/tokens\n',
        'srv/closed/tokens': 'admin admin secret\n',
        'srv/closed/more/note': 'kept',
      });
      chmodSync(join(base, 'srv/closed'), 0o700);
      chmodSync(dir, 0o777);
      const backup = ['hosts', 'backup', file, '--root', base, '--include', '/srv/closed/more'];
      expect(`${runAsAgent(backup)}`).toContain('/srv/closed/tokens, /srv/closed/more');
    },
  );

  test('has everything except metrics and what was rendered, and only its owner can read it', async () => {
    const { roots, entries } = await save(host('old'));
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(roots).toEqual(['/etc/verwalter', '/etc/lithos', '/var/lib/verwalter', '/etc/tokens']);
    expect(entries.filter(({ kind }) => kind === 'file').map(({ path }) => path)).toEqual([
      '/etc/verwalter/cluster.key',
      '/etc/verwalter/verwalter.yaml',
      '/etc/lithos/sandboxes/app.yaml',
      '/var/lib/verwalter/life',
      '/var/lib/verwalter/peers.json',
      '/var/lib/verwalter/schedule/schedule.json',
      '/etc/tokens',
    ]);
    expect(readdirSync(dir)).toEqual(['backup', 'old']);
  });

  test('restores the modification times of files and folders', async () => {
    const old = host('old', { 'srv/db/uploads/ä.txt': 'rows' });
    const paths = ['srv/db/uploads/ä.txt', 'srv/db/uploads', 'srv/db'];
    for (const path of paths) utimesSync(join(old, path), 1_600_000_000, 1_600_000_000);
    await save(old, null, ['/srv/db']);
    const base = put('new', { 'etc/machine-id': own });
    await restore(base);
    for (const path of paths) expect(statSync(join(base, path)).mtimeMs, path).toBe(1_600_000_000_000);
  });

  test('keeps hard links, also if their first name is not restored or has another destination', async () => {
    const old = host('old', { 'srv/a/first': randomBytes(100_000).toString('hex'), 'srv/b/other': '' });
    const paths = ['srv/a/first', 'srv/a/second', 'srv/b/third', 'srv/b/fourth'];
    for (const path of paths.slice(1)) linkSync(join(old, 'srv/a/first'), join(old, path));
    await save(old, null, ['/srv/a', '/srv/b']);
    expect(statSync(file).size).toBeLessThan(200_000);
    for (const only of [[], ['/srv/b']]) {
      const base = put(`new${only.length}`, { 'etc/machine-id': own });
      await restore(base, { only });
      for (const path of paths.slice(only.length * 2))
        expect([statSync(join(base, path)).nlink, text(base, path) === text(old, path)], path).toEqual([2, true]);
    }
  });

  test('restores an empty host: contents, modes and links', async () => {
    const old = host('old', { 'srv/db/data': 'rows' });
    symlinkSync('sandboxes/app.yaml', join(old, 'etc/lithos/link'));
    await save(old, null, ['/srv/db']);
    const base = put('new', { 'etc/machine-id': own });
    const { kept, isSameMachine } = await restore(base);
    expect(isSameMachine).toBe(true);
    expect(kept).toEqual([]);
    for (const path of [
      'etc/verwalter/cluster.key',
      'etc/tokens',
      'srv/db/data',
      'var/lib/verwalter/schedule/schedule.json',
    ]) {
      expect(text(base, path)).toBe(text(old, path));
    }
    expect(statSync(join(base, 'etc/verwalter/cluster.key')).mode & 0o777).toBe(0o640);
    expect(readlinkSync(join(base, 'etc/lithos/link'))).toBe('sandboxes/app.yaml');
    expect(readdirSync(join(base, 'var/lib'))).toEqual(['verwalter']);
  });

  test('with a passphrase cannot be read or restored without it', async () => {
    const base = host('old');
    await save(base, 'correct horse');
    expect(await needsPassphrase(file)).toBe(true);
    const before = contentOf(base);
    await expect(checkBackup(file, 'wrong horse')).rejects.toThrow(/passphrase is wrong, or the file is damaged/);
    await expect(checkBackup(file, null)).rejects.toThrow(/cannot be restored/);
    expect(contentOf(base)).toEqual(before);
    await restore(put('new', {}), { passphrase: 'correct horse' });
    expect(text(join(dir, 'new'), 'etc/tokens')).toBe('admin admin secret\n');
  });

  test('that is damaged or cut off anywhere is refused', async () => {
    await save(host('old'));
    const bytes = readFileSync(file);
    for (let part = 0; part < 20; part += 1) {
      const at = Math.floor(((part + 0.5) / 20) * bytes.length);
      writeFileSync(file, bytes.subarray(0, at));
      await expect(checkBackup(file, null), `cut at ${at}`).rejects.toThrow(/cannot be restored/);
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ 0x55;
      writeFileSync(file, changed);
      await expect(checkBackup(file, null), `changed at ${at}`).rejects.toThrow(/cannot be restored/);
    }
  });

  test.each([
    ['/etc/../root/x', 'invalid path'],
    ['/elsewhere', 'invalid path'],
    ['/etc/a', 'twice'],
  ])('whose manifest names %s is refused', (path, reason) => {
    const entry = { kind: 'folder', mode: 0o755, uid: 0, gid: 0, owner: null, group: null };
    const about = { format: 1, version: '0.2.0', createdMs: 1, hostname: 'a', machineId: null, roots: ['/etc'] };
    const entries = ['/etc', '/etc/a', path].map((each) => ({ ...entry, path: each }));
    expect(() => readManifest(JSON.stringify({ ...about, entries }))).toThrow(reason);
    expect(() => readManifest(JSON.stringify({ ...about, format: 2, entries: [] }))).toThrow(/newer version/);
  });
});

describe('a restore', () => {
  test('keeps the replaced files and the metrics that the backup does not have', async () => {
    const base = host('old');
    await save(base);
    put('old', { 'etc/verwalter/verwalter.yaml': 'port: 1\n', 'etc/verwalter/new.lua': '' });
    await restore(base);
    expect(text(base, 'etc/verwalter/verwalter.yaml')).toMatch(/^cluster_key_file/);
    expect(existsSync(join(base, 'etc/verwalter/new.lua'))).toBe(false);
    expect(text(base, 'etc/verwalter.before-restore-20260102T030405/verwalter.yaml')).toBe('port: 1\n');
    expect(text(base, 'var/lib/verwalter/history/current.history')).toBe('metrics');
  });

  test('adds its releases to the keep list, so that sync does not delete them before there is a leader', async () => {
    await save(
      host('old', {
        'etc/verwalter/machine/apps.yaml': '{ images: /apps, volumes: /volumes, state: /state, secrets_key: key }',
        'etc/verwalter/runtime/releases/shop/saved/release.json': '{}',
      }),
    );
    const [bare, used] = [
      put('bare', { 'etc/hostname': 'bare' }),
      host('used', { 'state/keep-releases': 'shop/own\n' }),
    ];
    await restore(used, { only: ['/etc/tokens'] });
    expect(text(used, 'state/keep-releases')).toBe('shop/own\n');
    for (const base of [bare, used]) await restore(base, { only: ['/etc/verwalter'] });
    expect(text(bare, 'state/keep-releases')).toBe('shop/saved\n');
    expect(text(used, 'state/keep-releases')).toBe('shop/own\nshop/saved\n');
  });

  test('with --only replaces nothing else', async () => {
    const base = host('old');
    await save(base);
    put('old', { 'etc/tokens': 'changed\n', 'etc/verwalter/cluster.key': 'changed\n' });
    await restore(base, { only: ['/etc/verwalter/cluster.key'] });
    expect(text(base, 'etc/verwalter/cluster.key')).toBe(`${'5a'.repeat(32)}\n`);
    expect(text(base, 'etc/tokens')).toBe('changed\n');
    await expect(restore(base, { only: ['/etc/passwd'] })).rejects.toThrow(/not in the backup/);
  });

  test('restores a folder that is a link to another place, and that place', async () => {
    const old = host('old');
    mkdirSync(join(old, 'data'));
    renameSync(join(old, 'var/lib/verwalter'), join(old, 'data/state'));
    symlinkSync('../../data/state', join(old, 'var/lib/verwalter'));
    expect((await save(old)).roots).toContain('/data/state');
    const base = put('new', { 'etc/machine-id': own });
    await restore(base);
    expect(text(base, 'var/lib/verwalter/schedule/schedule.json')).toBe('{}');
    expect(readlinkSync(join(base, 'var/lib/verwalter'))).toBe('../../data/state');
  });

  test.skipIf(skipped(canMount, 'restore into a mounted folder', 'needs root and mount(2)'))(
    'exchanges the content of a mounted file system, which cannot be renamed',
    async () => {
      const old = host('old', { 'srv/db/data': 'rows', 'srv/db/more/x': 'x' });
      await save(old, null, ['/srv/db']);
      const base = put('new', { 'etc/machine-id': own, 'srv/db/hidden': '' });
      const mounted = join(base, 'srv/db');
      execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', mounted]);
      try {
        put('new', { 'srv/db/data': 'later', 'srv/db/extra': 'e' });
        const { kept } = await restore(base, { only: ['/srv/db'] });
        expect(kept).toEqual([join(mounted, '.before-restore-20260102T030405')]);
        expect(contentOf(mounted)).toEqual([
          '.before-restore-20260102T030405',
          '.before-restore-20260102T030405/data later',
          '.before-restore-20260102T030405/extra e',
          'data rows',
          'more',
          'more/x x',
        ]);
      } finally {
        execFileSync('umount', [mounted]);
      }
    },
  );

  test('that fails changes nothing, and starts the services again', async () => {
    const base = host('old');
    await save(base);
    put('old', { 'etc/tokens': 'changed\n' });
    const before = contentOf(base);
    const calls: string[] = [];
    const services = {
      stop() {
        calls.push('stop');
        // The last of the files cannot be replaced, because the name for the former one is taken.
        mkdirSync(join(base, 'etc/tokens.before-restore-20260102T030405'));
      },
      start() {
        calls.push('start');
        return [];
      },
    };
    await expect(restore(base, { services })).rejects.toThrow(/nothing was restored: EISDIR/);
    rmdirSync(join(base, 'etc/tokens.before-restore-20260102T030405'));
    expect(contentOf(base)).toEqual(before);
    expect(calls).toEqual(['stop', 'start']);
    mkdirSync(join(base, 'etc/tokens.before-restore-20260102T030405'));
    await expect(restore(base)).rejects.toThrow(/nothing was restored: .* exists already/);
  });

  test('that a crash has interrupted is undone by the next one', () => {
    const base = put('host', {
      'a/old': 'a',
      'b/old': 'b',
      'a.restoring/new': 'A',
      'b.restoring/new': 'B',
      'c.restoring': 'C',
    });
    const swaps = ['a', 'b', 'c'].map((name): Swap => {
      const path = join(base, name);
      return { path, restored: `${path}.restoring`, kept: `${path}.kept`, had: name !== 'c', carried: [] };
    });
    const journal = join(dir, 'journal');
    writeFileSync(journal, JSON.stringify(swaps));
    // The first one is complete, the second one half done.
    renameSync(join(base, 'a'), join(base, 'a.kept'));
    renameSync(join(base, 'a.restoring'), join(base, 'a'));
    renameSync(join(base, 'b'), join(base, 'b.kept'));
    expect(undoInterrupted(journal)).toBe(true);
    expect(contentOf(base)).toEqual(['a', 'a/old a', 'b', 'b/old b']);
    expect(undoInterrupted(journal)).toBe(false);
  });
});

describe('the state of a restored node', () => {
  const record = (key: string, at: number) => ({ key, value: at, at, mac: '' });
  const records = (...all: readonly object[]) => JSON.stringify({ version: 1, records: all });

  test('on the same machine continues after its last start, with its current peers and the newest shared values', async () => {
    const base = host('old', {
      'var/lib/verwalter/records.json': records(record('people/a', 5), record('people/b', 5)),
    });
    await save(base);
    put('old', {
      'var/lib/verwalter/life': '9000\n',
      'var/lib/verwalter/peers.json': '{"ip_addresses":[],"nodes":0}\n',
      'var/lib/verwalter/records.json': records(record('people/a', 7)),
    });
    await restore(base);
    expect(text(base, 'var/lib/verwalter/life')).toBe('9000\n');
    expect(text(base, 'var/lib/verwalter/peers.json')).toBe('{"ip_addresses":[],"nodes":0}\n');
    expect(JSON.parse(text(base, 'var/lib/verwalter/records.json')).records).toEqual([
      record('people/a', 5),
      record('people/b', 5),
      record('people/a', 7),
    ]);
  });

  test('on another machine is that of a new node, which does not wait for the hosts of the backup', async () => {
    await save(host('old'));
    const base = put('new', { 'etc/machine-id': 'b'.repeat(32) });
    expect((await restore(base)).isSameMachine).toBe(false);
    expect(readdirSync(join(base, 'var/lib/verwalter'))).toEqual(['schedule']);
  });
});
