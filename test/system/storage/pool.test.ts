import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Context } from '../../../src/apps/storage/pool/context.ts';
import { completeSwitch, createPool, formerFolderOf } from '../../../src/apps/storage/pool/create-pool.ts';
import {
  growIfNeeded,
  mountPool,
  poolFileOf,
  unmountPool,
  writePoolSettings,
} from '../../../src/apps/storage/pool/pool.ts';
import { convertFolder } from '../../../src/apps/storage/pool/promote.ts';
import { findingOf } from '../../../src/cli/host/doctor/pool.ts';
import { ensurePool } from '../../../src/cli/host/setup/pool.ts';
import { isOnBtrfs, isSubvolume, poolFolderOf } from '../../../src/lithos/volumes/pool.ts';
import { inspectVolume } from '../../../src/lithos/volumes/record.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { detachPool, poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';

const obstacle = poolsObstacle();
const mebibyte = 2 ** 20;
const small = { bytes: 256 * mebibyte };
const run = (program: string, ...words: readonly string[]): string =>
  execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' }).trim();

describe.skipIf(skipped(obstacle === null, 'the pool', obstacle ?? ''))('the pool', () => {
  let host: LocalHost;
  const finding = async () => findingOf(await host.keeper.list());

  beforeEach(() => {
    host = new LocalHost();
  });
  afterEach(() => host.stop());

  it('grows, and keeps all its blocks through fstrim', async () => {
    await host.start({ ...small, maxBytes: 512 * mebibyte });
    expect([await growIfNeeded(host.root), await growIfNeeded(host.root)]).toEqual([256 * mebibyte, 0]);
    expect((await host.keeper.list()).pool).toMatchObject({ kind: 'file', bytes: 512 * mebibyte, obstacle: null });
    spawnSync('fstrim', [host.root]);
    expect(statSync(poolFileOf(host.root)).blocks * 512).toBeGreaterThanOrEqual(512 * mebibyte);
  });

  it('takes writes while the disk of the host is full, and recovers from being full itself', async () => {
    const disk = join(host.dir, 'disk');
    writeFileSync(disk, '');
    truncateSync(disk, 1536 * mebibyte);
    run('mkfs.ext4', '-q', '-m0', '-E', 'lazy_journal_init=1', disk);
    run('mount', '-o', 'loop,noinit_itable', disk, host.dir);
    try {
      mkdirSync(host.root);
      await host.start({ ...small, maxBytes: 1024 * mebibyte });
      await host.create('shop/db', 'true');
      expect(() => run('fallocate', '-l', '2G', join(host.dir, 'filler'))).toThrow('No space');
      expect(await growIfNeeded(host.root)).toBe(0);
      host.sh('shop/db', 'head -c 20M /dev/urandom > file; sync file; cksum file > sum');
      expect(() => host.sh('shop/db', 'for i in $(seq 99); do fallocate -l 4M big$i; done')).toThrow('No space');
      expect(await finding()).toMatchObject({ available: false, detail: expect.stringContaining('has only') });
      host.sh('shop/db', 'rm big*; sync -f .');
      await host.snapshot('shop/db');
      await unmountPool(host.root);
      await mountPool(host.root);
      host.sh('shop/db', 'cksum file | cmp - sum');
    } finally {
      detachPool(host.root);
      run('umount', '--lazy', host.dir);
    }
  });

  it('lets no volume start empty while it is not mounted', async () => {
    await host.start(small);
    await host.create('shop/db', 'echo 1 > file');
    await host.create('shop/fast', 'echo 2 > file', true);
    await unmountPool(host.root);
    expect(await finding()).toMatchObject({ available: false, fix: 'run "stellwerk pool mount"' });
    await expect(host.create('shop/db', 'true')).rejects.toThrow('not mounted');
    await expect(host.keeper.remove('shop/db')).rejects.toThrow('not mounted');
    await mountPool(host.root);
    expect(['shop/db', 'shop/fast'].map((volume) => host.sh(volume, 'cat file'))).toEqual(['1', '2']);
    expect(inspectVolume(host.path('shop/fast'))?.state).toBe('original');
    expect(await finding()).toMatchObject({ available: true });
  });

  it('can replace one that was given up', async () => {
    await host.start(small);
    await unmountPool(host.root);
    for (const name of ['btrfs.img', 'settings.json']) rmSync(join(poolFolderOf(host.root), name));
    await createPool(host.root, small, () => {});
    await host.create('shop/db', 'echo 1 > file');
    expect(host.sh('shop/db', 'cat file')).toBe('1');
  });

  it('is not made by setup against the wish of the operator, or under existing volumes', async () => {
    await host.start('none');
    expect([await ensurePool(host.root, { pool: false }), await ensurePool(host.root, {})]).toEqual([true, false]);
    expect((await finding()).detail).toContain('--no-pool');
    await host.create('shop/db', 'echo 1 > file');
    await ensurePool(host.root, { pool: true });
    expect([isOnBtrfs(host.root), (await finding()).fix]).toEqual([false, expect.stringContaining('pool convert')]);
  });

  it('takes existing volumes with their identity, and keeps the former files', async () => {
    await host.start('none');
    for (const name of ['db', 'fast']) await host.create(`shop/${name}`, `echo ${name} > file`);
    // As an attempt that was interrupted while it copied has left them.
    mkdirSync(`${host.root}.pool/new`, { recursive: true });
    writeFileSync(poolFileOf(host.root), 'incomplete');
    await createPool(host.root, { ...small, plain: ['shop/fast'] }, () => {});
    const states = () =>
      ['db', 'fast'].map((name) => {
        const path = host.path('shop', name);
        return [host.sh(`shop/${name}`, 'cat file'), inspectVolume(path)?.state, isSubvolume(path)];
      });
    expect(states()).toEqual([
      ['db', 'original', true],
      ['fast', 'original', false],
    ]);
    expect(readFileSync(join(formerFolderOf(host.root), 'shop/db/file'), 'utf8')).toBe('db\n');

    const context = new Context(host.keeperHost());
    await convertFolder(context, 'shop/db', true);
    await convertFolder(context, 'shop/fast', false);
    expect(states()).toEqual([
      ['db', 'original', false],
      ['fast', 'original', true],
    ]);
  });

  it('takes the place of the folder at the next boot if the conversion was interrupted at its end', async () => {
    await host.start('none');
    for (const name of ['blog', 'shop']) await host.create(`${name}/db`, `echo ${name} > file`);
    await createPool(host.root, small, () => {});
    await unmountPool(host.root);
    renameSync(join(formerFolderOf(host.root), 'shop'), host.path('shop'));
    writePoolSettings(host.root, { kind: 'none', reason: 'not yet' });
    writeFileSync(`${host.root}.pool/switching`, JSON.stringify({ settings: { kind: 'file' }, plain: [] }));
    await completeSwitch(host.root);
    expect(existsSync(host.path('shop'))).toBe(false);
    await mountPool(host.root);
    expect([host.sh('shop/db', 'cat file'), isSubvolume(host.path('shop/db'))]).toEqual(['shop', true]);
  });

  it('never replaces a pool file whose settings are lost', async () => {
    await host.start(small);
    await unmountPool(host.root);
    rmSync(`${host.root}.pool/settings.json`);
    await expect(createPool(host.root, small, () => {})).rejects.toThrow('may have data');
  });

  it('uses a device only if that is empty', async () => {
    const disk = join(host.dir, 'disk');
    writeFileSync(disk, 'data without a signature');
    truncateSync(disk, 256 * mebibyte);
    const poolDevice = run('losetup', '--find', '--show', disk);
    try {
      await host.start('none');
      await expect(ensurePool(host.root, { poolDevice })).rejects.toThrow('not blank');
      run('mkfs.ext4', '-qF', poolDevice);
      await expect(ensurePool(host.root, { poolDevice })).rejects.toThrow('has data (ext4)');
      run('dd', 'if=/dev/zero', `of=${poolDevice}`, 'bs=1M', 'count=1', 'conv=fsync');
      expect([await ensurePool(host.root, { poolDevice }), await ensurePool(host.root, { poolDevice })]).toEqual([
        true,
        false,
      ]);
      expect((await finding()).detail).toContain('btrfs on a device');
    } finally {
      // The kernel waits for the unmount.
      run('losetup', '--detach', poolDevice);
    }
  });
});
