import { spawnSync } from 'node:child_process';
import {
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { appIdRanges, appSandboxText } from '../../../src/apps/model/app-sandbox.ts';
import { findIdRange, idsPerRange } from '../../../src/lithos/config/id-range.ts';
import { isSubvolume } from '../../../src/lithos/volumes/pool.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { createTestPool, detachPool, poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';

const volumes = '/var/lib/stellwerk/volumes';
const isRoot = process.getuid?.() === 0;
let dir = '';

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'backup-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const at = (name: string, path: string): string => join(dir, name, path);
const text = (name: string, path: string): string => readFileSync(at(name, path), 'utf8');
const rows = (name: string, volume: string): string => text(name, `${volumes}/${volume}/rows`);
const recordFile = (volume: string): string => `${volumes}/${volume.replace('/', '/.')}.volume`;
const recordOn = (name: string, volume: string): unknown => JSON.parse(text(name, recordFile(volume)));

function put(name: string, files: Readonly<Record<string, string>>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(at(name, path)), { recursive: true });
    writeFileSync(at(name, path), content);
  }
}

/** A member of a cluster that is set up for apps. */
function host(name: string): void {
  put(name, {
    'etc/machine-id': Buffer.from(name).toString('hex').padEnd(32, '0'),
    'etc/hostname': name,
    'etc/verwalter/verwalter.yaml': `host: ${name}\n`,
    'etc/lithos/master.yaml': '',
    'etc/lithos/sandboxes/app@.yaml': appSandboxText({ images: '/srv', volumes, secretsKeyFile: '/etc/key' }),
    'var/lib/verwalter/peers.json': '{"ip_addresses":["10.0.0.2:8379"],"nodes":1}\n',
  });
}

/** Its file `rows` has the name of the host. */
function volume(name: string, which: string, record: object | null = {}): void {
  put(name, { [`${volumes}/${which}/rows`]: name });
  const usual = { id: 'v', generation: 1, usedAtMs: 5, folder: 'born 1' };
  if (record !== null) put(name, { [recordFile(which)]: JSON.stringify({ ...usual, ...record }) });
}

function run(command: 'backup' | 'restore', name: string, ...words: readonly string[]) {
  const [program = '', ...first] = stellwerk;
  const all = [...first, 'hosts', command, join(dir, 'file'), '--root', join(dir, name), ...words];
  const { status, stdout, stderr } = spawnSync(program, all, { encoding: 'utf8' });
  return { code: status, output: stdout + stderr };
}

const fine = { code: 0, output: expect.any(String) };

describe('backup', () => {
  test('names the volumes and folders that it leaves out', () => {
    host('web1');
    for (const each of ['shop/data', 'shop/files']) volume('web1', each);
    put('web1', {
      [`${volumes}/shop/data@20260102T030405/rows`]: 'old',
      'etc/lithos/sandboxes/db.yaml':
        'image-dir: /srv\nallow-users: [1]\nallow-groups: [1]\nwritable-paths: { /db: /srv/db }',
      'srv/db/rows': '',
    });
    const { code, output } = run('backup', 'web1', '--include', `${volumes}/shop/files`);
    expect([code, output.match(/^left out.*/gm)]).toEqual([
      0,
      [
        `left out  the volume shop/data. Add: --include ${volumes}`,
        'left out  the files of db. Add: --include /srv/db',
      ],
    ]);
  });

  test('saves all files of a volume, also if they are named like the state of an agent', () => {
    host('web1');
    put('web1', { [`${volumes}/shop/data/records.json`]: '[1]', [`${volumes}/shop/data/history`]: 'kept' });
    expect(run('backup', 'web1', '--include', volumes)).toEqual(fine);
    expect(run('restore', 'new')).toEqual(fine);
    expect(['records.json', 'history'].map((file) => text('new', `${volumes}/shop/data/${file}`))).toEqual([
      '[1]',
      'kept',
    ]);
  });
});

test.skipIf(skipped(poolsObstacle() === null, 'a restore into a pool', poolsObstacle() ?? ''))(
  'a backup leaves out the files of the keeper, and a restore into a pool makes a subvolume',
  async () => {
    for (const name of ['web1', 'web3']) host(name);
    volume('web3', 'shop/data');
    const own = ['.pool/btrfs.img', '/.snapshots/shop/data/s1/data/rows', '/shop/.data.locked'].map(
      (end) => volumes + end,
    );
    put('web3', Object.fromEntries(own.map((path) => [path, ''])));
    expect(run('backup', 'web3', '--include', '/var/lib/stellwerk')).toEqual(fine);
    expect(spawnSync('tar', ['-tf', join(dir, 'file')], { encoding: 'utf8' }).stdout).not.toMatch(
      /pool|snapshots|locked/,
    );
    await createTestPool(at('web1', volumes));
    try {
      expect(run('restore', 'web1', '--only', volumes)).toEqual(fine);
      expect([rows('web1', 'shop/data'), isSubvolume(at('web1', `${volumes}/shop/data`))]).toEqual(['web3', true]);
    } finally {
      detachPool(at('web1', volumes));
    }
  },
);

describe('restore of the volumes of a lost host', () => {
  beforeEach(() => {
    host('web1');
    host('web3');
    volume('web3', 'shop/data', { later: 'field' });
  });

  test.each([
    [volumes, volumes],
    [volumes, `${volumes}/shop/`],
    [volumes, `${volumes}/shop/data`],
    [`${volumes}/shop/data`, `${volumes}/shop/data/`],
    [`${volumes}/shop/data`, volumes],
    ['/var/lib/stellwerk', '/var/lib/stellwerk'],
  ])('from %s with --only %s marks the record and leaves everything else', (included, only) => {
    for (const each of ['shop/files', 'wiki/data']) volume('web1', each);
    put('web1', { [`${volumes}/.lithos/jobs/app@wiki/a.0`]: 'web1' });
    put('web3', { [`${volumes}/.lithos/jobs/app@wiki/a.0`]: 'web3' });
    expect(run('backup', 'web3', '--include', included)).toEqual(fine);
    const { code, output } = run('restore', 'web1', '--only', only);
    expect([code, output]).toEqual([0, expect.stringContaining('stellwerk volumes move shop/PROCESS web1')]);
    expect(output).not.toContain('new host');
    expect(['shop/data', 'shop/files', 'wiki/data'].map((each) => rows('web1', each))).toEqual([
      'web3',
      'web1',
      'web1',
    ]);
    expect(recordOn('web1', 'shop/data')).toEqual({ ...(recordOn('web3', 'shop/data') as object), restored: true });
    expect(recordOn('web1', 'shop/files')).not.toHaveProperty('restored');
    expect(text('web1', `${volumes}/.lithos/jobs/app@wiki/a.0`)).toBe('web1');
  });

  test('does not give a member of the cluster the configuration of the lost host, unless it is forced', () => {
    run('backup', 'web3', '--include', volumes);
    expect(run('restore', 'web1')).toEqual({ code: 1, output: expect.stringContaining(`--only ${volumes}`) });
    expect(text('web1', 'etc/verwalter/verwalter.yaml')).toBe('host: web1\n');
    expect(run('restore', 'web1', '--force')).toEqual(fine);
    expect(text('web1', 'etc/verwalter/verwalter.yaml')).toBe('host: web3\n');
  });

  test.each([
    ['a later generation', { generation: 2, usedAtMs: 1 }, 0],
    ['a later use', { usedAtMs: 6 }, 0],
    ['another id', { id: 'w' }, 4],
    ['no record', null, 4],
  ])('skips a volume that has %s here, unless it is named', (_, record, code) => {
    volume('web1', 'shop/data', record);
    run('backup', 'web3', '--include', volumes);
    expect(run('restore', 'web1', '--only', volumes)).toEqual({ code, output: expect.stringMatching(/^skips /m) });
    expect(rows('web1', 'shop/data')).toBe('web1');
    expect(run('restore', 'web1', '--only', `${volumes}/shop/data`)).toEqual(fine);
    expect(rows('web1', 'shop/data')).toBe('web3');
  });

  test('replaces an older copy, and keeps it with its record', () => {
    volume('web1', 'shop/data', { usedAtMs: 4 });
    run('backup', 'web3', '--include', volumes);
    expect(run('restore', 'web1', '--only', volumes)).toEqual(fine);
    expect(rows('web1', 'shop/data')).toBe('web3');
    const names = readdirSync(at('web1', `${volumes}/shop`)).map((name) => name.replace(/\d{8}T\d{6}/, 'TIME'));
    expect(names).toEqual(['.data.volume', '.data.volume.before-restore-TIME', 'data', 'data.before-restore-TIME']);
  });

  test('finds volumes behind a link to another disk', () => {
    renameSync(at('web3', volumes), at('web3', 'disk'));
    symlinkSync('../../../disk', at('web3', volumes));
    volume('web1', 'wiki/data');
    expect(run('backup', 'web3', '--include', volumes).output).not.toContain('left out');
    expect(run('restore', 'web1', '--only', volumes)).toEqual(fine);
    expect([rows('web1', 'shop/data'), rows('web1', 'wiki/data')]).toEqual(['web3', 'web1']);
    expect(run('restore', 'new')).toEqual(fine);
    expect([readlinkSync(at('new', volumes)), rows('new', 'shop/data')]).toEqual(['../../../disk', 'web3']);
    expect(recordOn('new', 'shop/data')).toHaveProperty('restored', true);
  });

  test.skipIf(skipped(isRoot, 'owners of restored volumes', 'needs root')).each([volumes, `${volumes}/shop/data`])(
    'from %s changes the owners if another app has their range here',
    (included) => {
      const ids = `${volumes}/.lithos/ids`;
      const first = findIdRange(at('web3', `${volumes}/.lithos`), appIdRanges, 'app@shop') ?? 0;
      for (const name of ['web1', 'web3']) mkdirSync(at(name, ids), { recursive: true });
      symlinkSync('app@shop', at('web3', `${ids}/${first}`));
      symlinkSync('app@wiki', at('web1', `${ids}/${first}`));
      for (const path of ['shop/data', 'shop/data/rows']) chownSync(at('web3', `${volumes}/${path}`), first + 7, first);
      run('backup', 'web3', '--include', included);
      expect(run('restore', 'web1', '--only', volumes)).toEqual(fine);
      const next = first + idsPerRange;
      expect([first, next].map((id) => readlinkSync(at('web1', `${ids}/${id}`)))).toEqual(['app@wiki', 'app@shop']);
      expect(statSync(at('web1', `${volumes}/shop/data/rows`))).toMatchObject({ uid: next + 7, gid: next });
    },
  );
});

test('a backup of 0.2.0 restores its volume beside the others, and continues the record of this host', () => {
  host('web1');
  volume('web1', 'wiki/data');
  put('web1', { [recordFile('shop/data')]: '{"id":"v","generation":3,"usedAtMs":5,"folder":"born 1"}' });
  writeFileSync(join(dir, 'file'), readFileSync(join(packageRoot(), 'test/cli/volumes-0.2.0.backup')));
  expect(run('restore', 'web1', '--only', volumes)).toEqual(fine);
  expect(['shop/data', 'shop/files', 'wiki/data'].map((each) => rows('web1', each))).toEqual(['web3', 'web3', 'web1']);
  expect(recordOn('web1', 'shop/data')).toMatchObject({ generation: 3, restored: true });
  expect(existsSync(at('web1', recordFile('shop/files')))).toBe(false);
});
