import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  lchownSync,
  linkSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { OwnVolume, VolumeSharing } from '../../../src/lithos/instance/desired.ts';
import { claimVolume } from '../../../src/lithos/volumes/identity.ts';
import { needsPreparation, prepareVolume, type VolumeStart } from '../../../src/lithos/volumes/prepare.ts';
import { inspectVolume, readVolumeRecord } from '../../../src/lithos/volumes/record.ts';
import { trackedDigest, trackedListName, trackedListText } from '../../../src/lithos/volumes/tracked-list.ts';
import { type Owner, startWork } from '../../../src/lithos/volumes/work.ts';
import { skipped } from '../../support/skipped.ts';

const isSkipped = skipped(process.getuid?.() === 0, 'the owners of volumes', 'they need root');
const first = 2 ** 30;
const idMap = [{ inside: 0, outside: first, count: 65_536 }];
const free = { holder: null, maySetAside: true, nowMs: 1_000 };
const sharing: VolumeSharing = { config: '/config/web.yaml', with: [], isGuest: false, keepsOwner: false };

let dir = '';
let path = '';
let source = '';

interface Container {
  readonly user: number;
  /** In image mode: the owner of the image's folder. */
  readonly ofImage?: number;
  readonly source?: null;
  readonly sharing?: Partial<VolumeSharing>;
  readonly others?: readonly OwnVolume['sharing'][];
}

function startOf(container: Container): VolumeStart {
  const { user, ofImage, others = [] } = container;
  const pair = (id: number): Owner => [id, id];
  const top = first + (user || (ofImage ?? 0));
  return {
    volume: {
      path,
      isExclusive: true,
      expected: null,
      ...(container.sharing && { sharing: { ...sharing, ...container.sharing } }),
      use: {
        source: container.source === null ? null : source,
        user: pair(user),
        ofImage: ofImage === undefined ? null : pair(ofImage),
        uidMap: idMap,
        gidMap: idMap,
      },
    },
    preparations: [{ kind: 'folder', base: join(dir, 'app'), path, mode: 0o750, uid: top, gid: top, fresh: false }],
    others: () => others,
    say: () => {},
    warn: () => {},
  };
}

/** With `files`, the start is cancelled after that many. */
function start(container: Container, files = Number.POSITIVE_INFINITY): Promise<void> {
  let count = 0;
  return prepareVolume(
    startOf(container),
    startWork(() => count++ < files),
  );
}

/** The container's user id of the folder and of each file in it. */
function owners(): Record<string, number> {
  const names = ['.', ...readdirSync(path, { recursive: true, encoding: 'utf8' })];
  return Object.fromEntries(names.map((name) => [name, lstatSync(join(path, name)).uid - first]));
}

const all = (user: number) => ({ '.': user, settings: user, themes: user, 'themes/dark': user });

function add(name: string, user: number, group = user): void {
  writeFileSync(join(path, name), 'data');
  chownSync(join(path, name), first + user, first + group);
}

const create = () => claimVolume(path, { id: 'a', generation: 1, content: 'create' }, free);

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'volume-contents-'));
  [path, source] = [join(dir, 'app/data'), join(dir, 'image/data')];
  mkdirSync(join(source, 'themes'), { recursive: true });
  writeFileSync(join(source, 'settings'), 'defaults');
  writeFileSync(join(source, 'themes/dark'), 'black');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe.skipIf(isSkipped)('a new volume', () => {
  beforeEach(create);

  it('gets the owners, modes, links and times of an image', async () => {
    chownSync(join(source, 'settings'), 33, 44);
    chmodSync(join(source, 'settings'), 0o4640);
    chmodSync(join(source, 'themes'), 0o1555);
    symlinkSync('/etc', join(source, 'link'));
    lchownSync(join(source, 'link'), 5, 5);
    execFileSync('mkfifo', [join(source, 'pipe')]);
    const name = Buffer.from([0x2f, 0xff]);
    writeFileSync(Buffer.concat([Buffer.from(source), name]), 'bytes');
    for (const each of ['settings', 'themes', '.']) utimesSync(join(source, each), 1_000, 2_000);
    await start({ user: 0, ofImage: 0 });
    const stats = (each: string) => lstatSync(join(path, each));
    expect(stats('settings')).toMatchObject({ uid: first + 33, gid: first + 44, mode: 0o100640, mtimeMs: 2e6 });
    expect(stats('themes')).toMatchObject({ uid: first, mode: 0o41555, mtimeMs: 2e6 });
    expect(stats('.')).toMatchObject({ uid: first, mode: 0o40750, mtimeMs: 2e6 });
    expect([readlinkSync(join(path, 'link')), stats('link').uid]).toEqual(['/etc', first + 5]);
    expect(readFileSync(Buffer.concat([Buffer.from(path), name]), 'utf8')).toBe('bytes');
    expect(readdirSync(path)).toHaveLength(4);
    expect(inspectVolume(path)?.state).toBe('original');
  });

  it("gives the files of a strict image to the program's user", async () => {
    await start({ user: 1000 });
    expect(owners()).toEqual(all(1000));
    expect(needsPreparation(startOf({ user: 1000 }))).toBe(false);
  });

  it("gives the files of the image's user to another user who gets the folder", async () => {
    for (const each of ['.', 'settings']) chownSync(join(source, each), 33, 33);
    await start({ user: 1000, ofImage: 33 });
    expect(owners()).toEqual({ ...all(0), '.': 1000, settings: 1000 });
  });

  it('separates files that sync has linked', async () => {
    linkSync(join(source, 'settings'), join(source, 'twin'));
    await start({ user: 1000 });
    writeFileSync(join(path, 'twin'), 'changed');
    expect([path, source].map((each) => readFileSync(join(each, 'settings'), 'utf8'))).toEqual([
      'defaults',
      'defaults',
    ]);
  });

  it('gets more files than are flushed one by one', async () => {
    for (let index = 0; index < 110; index++) writeFileSync(join(source, `${index}`), '');
    await start({ user: 1000 });
    expect(readdirSync(path)).toHaveLength(112);
  });

  it('is filled only once, even if its program deletes everything', async () => {
    await start({ user: 1000 });
    for (const name of readdirSync(path)) rmSync(join(path, name), { recursive: true });
    claimVolume(path, { id: 'a', generation: 2, content: 'keep' }, free);
    await start({ user: 1000 });
    expect(readdirSync(path)).toEqual([]);
  });

  it('is filled again after move --empty', async () => {
    await start({ user: 1000 });
    claimVolume(path, { id: 'a', generation: 2, content: 'empty' }, free);
    await start({ user: 1001 });
    expect(owners()).toEqual(all(1001));
  });

  it.each([0, 1, 2])('is filled completely after a copy that ended at file %d', async (files) => {
    await expect(start({ user: 1000 }, files)).rejects.toThrow('cancelled');
    expect(inspectVolume(path)?.state).toBe('original');
    await start({ user: 1000 });
    expect(owners()).toEqual(all(1000));
  });

  it('gets the rest of a complete copy, which replaces no file', async () => {
    await expect(start({ user: 1000 }, 0)).rejects.toThrow('cancelled');
    renameSync(join(path, '.lithos-copying'), join(path, '.lithos-copied'));
    execFileSync('cp', ['-a', `${source}/.`, join(path, '.lithos-copied')]);
    add('settings', 1000);
    await start({ user: 1000 });
    expect(readdirSync(path)).toEqual(['settings', 'themes']);
    expect(readFileSync(join(path, 'settings'), 'utf8')).toBe('data');
  });

  it('keeps files that were put there before the first start', async () => {
    await expect(start({ user: 1000 }, 1)).rejects.toThrow('cancelled');
    add('mine', 1000);
    await start({ user: 1000 });
    expect(readdirSync(path)).toEqual(['mine']);
  });

  it('is filled by the first image that has files for it, if it is shared', async () => {
    await start({ user: 101, source: null, sharing: { keepsOwner: true } });
    await start({ user: 1000, sharing: {}, others: [{ ...sharing, keepsOwner: true }] });
    expect(owners()).toEqual(all(1000));
  });

  it('treats what a container has put under the names of the copy as data', async () => {
    await start({ user: 1000, source: null, sharing: {} });
    symlinkSync(source, join(path, '.lithos-copying'));
    mkdirSync(join(path, '.lithos-copied'));
    chownSync(join(path, '.lithos-copied'), first + 1000, first + 1000);
    add('.lithos-copied/own', 1000);
    await start({ user: 1000, sharing: {} });
    expect(readdirSync(source)).toEqual(['settings', 'themes']);
    expect(readdirSync(path)).toEqual(['.lithos-copied', '.lithos-copying']);
    expect(existsSync(join(path, '.lithos-copied/own'))).toBe(true);
  });
});

describe.skipIf(isSkipped)('an existing folder', () => {
  /** As version 0.2.0 leaves it, with the record that an upgrade adds. */
  function adopted(user: number): void {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    chownSync(path, first + user, first + user);
    claimVolume(path, { id: 'a', generation: 1, content: 'keep' }, free);
  }

  it('is filled if it is an empty disk for a new volume', async () => {
    mkdirSync(join(path, 'lost+found'), { recursive: true });
    create();
    await start({ user: 1000 });
    expect(owners()).toEqual({ ...all(1000), 'lost+found': -first });
  });

  it('of version 0.2.0 is not filled, and follows its user', async () => {
    adopted(1000);
    await start({ user: 1001 });
    expect(owners()).toEqual({ '.': 1001 });
  });

  it.each([999, 70, 0])('of version 0.2.0 is left to an entry point whose image has the owner %d', async (ofImage) => {
    adopted(999);
    add('base', 999);
    await start({ user: 0, ofImage });
    expect(owners()).toEqual({ '.': 999, base: 999 });
  });

  it('is not touched if it is not the expected volume', async () => {
    adopted(1000);
    const wrong = startOf({ user: 1001 });
    expect(needsPreparation({ ...wrong, volume: { ...wrong.volume, expected: { id: 'a', generation: 2 } } })).toBe(
      false,
    );
  });
});

describe.skipIf(isSkipped)('the files of a volume', () => {
  beforeEach(async () => {
    create();
    await start({ user: 1000 });
  });

  it('follow a new user and a rollback, except those of other users and those behind links', async () => {
    add('foreign', 7);
    add('grouped', 1000, 50);
    chownSync(join(source, 'settings'), first + 1000, first + 1000);
    symlinkSync(join(source, 'settings'), join(path, 'file-link'));
    symlinkSync(source, join(path, 'folder-link'));
    lchownSync(join(path, 'file-link'), first + 1000, first + 1000);
    execFileSync('mkfifo', [join(path, 'pipe')]);
    chownSync(join(path, 'pipe'), first + 1000, first + 1000);
    for (const user of [1001, 1000, 1002]) {
      await start({ user });
      expect(owners()).toMatchObject({ ...all(user), foreign: 7, grouped: user, 'file-link': user, pipe: user });
      expect(['grouped', 'settings'].map((name) => lstatSync(join(path, name)).gid - first)).toEqual([50, user]);
      expect(lstatSync(join(source, 'settings')).uid).toBe(first + 1000);
    }
  });

  it.each([1000, 1001, 1002])('all belong to user %d after an interrupted change', async (user) => {
    await expect(start({ user: 1001 }, 2)).rejects.toThrow('cancelled');
    expect(new Set(Object.values(owners()))).toEqual(new Set([1000, 1001]));
    claimVolume(path, { id: 'a', generation: 2, content: 'keep' }, free);
    await start({ user });
    expect(owners()).toEqual(all(user));
    expect(readVolumeRecord(path)).not.toHaveProperty('former');
  });

  it('stay as they are for root, and go back to a user with those that root has added', async () => {
    await start({ user: 0, ofImage: 0 });
    expect(owners()).toEqual(all(1000));
    expect(needsPreparation(startOf({ user: 0, ofImage: 0 }))).toBe(false);
    add('by-root', 0);
    await start({ user: 1000 });
    expect(owners()).toEqual({ ...all(1000), 'by-root': 1000 });
  });

  it("follow the owner of the image's folder if the program starts as root", async () => {
    await start({ user: 0, ofImage: 1000 });
    add('key', 0);
    await start({ user: 0, ofImage: 70 });
    expect(owners()).toEqual({ ...all(70), key: 0 });
  });

  it('go to a user from the one to whom an entry point has given them', async () => {
    await start({ user: 0, ofImage: 1000 });
    execFileSync('chown', ['-R', `${first + 1234}:${first + 1234}`, path]);
    await start({ user: 0, ofImage: 1000 });
    expect(owners()).toEqual(all(1234));
    await start({ user: 1000 });
    expect(owners()).toEqual(all(1000));
  });

  it('follow a guest only while their owner does not run, and never a container with keeps-owner', async () => {
    await start({ user: 1001, sharing: { keepsOwner: true } });
    await start({ user: 1001, sharing: { isGuest: true }, others: [undefined] });
    expect(owners()).toEqual(all(1000));
    await start({ user: 1001, sharing: { isGuest: true }, others: [{ ...sharing, keepsOwner: true }] });
    expect(owners()).toEqual(all(1001));
  });
});

describe.skipIf(isSkipped)('the tracked files of a volume', () => {
  beforeEach(create);

  /** Starts a container whose image has these files. */
  async function release(files: Readonly<Record<string, string>>, steps?: number, hasList = true): Promise<void> {
    rmSync(source, { recursive: true });
    const list = new Map(Object.entries(files).map(([name, text]) => [name, trackedDigest(Buffer.from(text))]));
    for (const [name, text] of Object.entries({
      ...files,
      ...(hasList && { [trackedListName]: trackedListText(list) }),
    })) {
      mkdirSync(dirname(join(source, name)), { recursive: true });
      writeFileSync(join(source, name), text);
      utimesSync(join(source, name), 0, 0);
    }
    expect(needsPreparation(startOf({ user: 1000 }))).toBe(true);
    await start({ user: 1000 }, steps);
  }

  function contents(): Record<string, string> {
    const names = readdirSync(path, { recursive: true, encoding: 'utf8' }).filter(
      (name) => ![trackedListName, '.stellwerk-former'].includes(name),
    );
    const text = (name: string) =>
      lstatSync(join(path, name)).isFile() ? readFileSync(join(path, name), 'utf8') : '/';
    return Object.fromEntries(names.map((name) => [name, text(name)]));
  }

  it('follow the image, also back and after an interruption, and leave what the program has written', async () => {
    const old = { same: '1', edited: '1', both: '1', 'gone/file': '1', dropped: '1', deleted: '1' };
    await release(old);
    for (const name of ['same', 'both', 'dropped', 'own']) add(name, 1000);
    rmSync(join(path, 'deleted'));
    const next = { same: '1', edited: '2', both: '2', gone: '2', 'new/file': '2', deleted: '1' };
    const before = contents();
    await expect(release(next, 9)).rejects.toThrow('cancelled');
    expect(contents().edited).toBe('2');
    await release(old);
    expect(contents()).toMatchObject(before);
    await expect(release(next, 9)).rejects.toThrow('cancelled');
    await release(next);
    const written = { same: 'data', both: 'data', dropped: 'data', own: 'data' };
    expect(contents()).toEqual({
      ...written,
      edited: '2',
      'both.stellwerk-new': '2',
      'dropped.stellwerk-new': '1',
      gone: '2',
      new: '/',
      'new/file': '2',
    });
    expect(new Set(Object.values(owners()))).toEqual(new Set([1000]));
    await release(old);
    expect(contents()).toMatchObject({ ...written, edited: '1', 'gone/file': '1' });
    expect(contents()).not.toHaveProperty('new');
  });

  it('are recognised in a volume that was filled without a list', async () => {
    await release({ edited: '1', written: '1' }, undefined, false);
    add('written', 1000);
    await release({ edited: '2', written: '1' });
    expect(contents()).toEqual({ edited: '2', written: 'data', 'written.stellwerk-new': '1' });
  });

  it('fail a release that does not fit, and let the former one start', async () => {
    await release({ small: '1' });
    mkdirSync(join(path, 'sub'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8k', 'none', join(path, 'sub')]);
    try {
      await expect(release({ small: '2', 'sub/large': 'x'.repeat(2 ** 16) })).rejects.toThrow('ENOSPC');
      await release({ small: '1' });
      expect(contents()).toEqual({ small: '1', sub: '/' });
      await release({ 'sub/old': '1' });
      await release({ small: '3' });
      writeFileSync(join(path, 'sub/own'), 'x'.repeat(8192));
      await release({ 'sub/old': '1' });
      expect(Object.keys(contents())).toEqual(['.stellwerk-coming', 'sub', 'sub/own']);
    } finally {
      execFileSync('umount', [join(path, 'sub')]);
    }
  });

  it('fail a release that was taken back, if it no longer fits', async () => {
    await release({ small: '1' });
    mkdirSync(join(path, 'sub'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8k', 'none', join(path, 'sub')]);
    try {
      await release({ small: '1', 'sub/new': '2' });
      await release({ small: '1' });
      writeFileSync(join(path, 'sub/own'), 'x'.repeat(8192));
      await expect(release({ small: '1', 'sub/new': '2' })).rejects.toThrow('ENOSPC');
    } finally {
      execFileSync('umount', [join(path, 'sub')]);
    }
  });

  it('never lead out of the volume', async () => {
    const outside = join(dir, 'outside');
    mkdirSync(outside);
    writeFileSync(join(outside, 'file'), '1');
    await release({ 'folder/file': '1', link: '1' });
    for (const [name, target] of Object.entries({
      folder: outside,
      link: join(outside, 'file'),
      '.stellwerk-copying': join(outside, 'file'),
    })) {
      rmSync(join(path, name), { recursive: true, force: true });
      symlinkSync(target, join(path, name));
    }
    const digest = trackedDigest(Buffer.from('1'));
    const paths = ['../../outside/file', '\u012e\u012e/\u012e\u012e/outside/file', 'folder/file', 'link'];
    writeFileSync(join(path, trackedListName), trackedListText(new Map(paths.map((each) => [each, digest]))));
    await release({ 'folder/other': '2', link: '2' });
    expect([readdirSync(outside), readFileSync(join(outside, 'file'), 'utf8')]).toEqual([['file'], '1']);
  });
});
