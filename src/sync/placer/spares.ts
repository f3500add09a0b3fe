// A spare is a second tree of a placed image, with the same files. The next version takes it and applies only its changes.

import {
  closeSync,
  existsSync,
  fchmodSync,
  fstatSync,
  lstatSync,
  readdirSync,
  renameSync,
  rmdirSync,
  unlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import { syncFolder } from '../../base/replace-file.ts';
import { fileStates, makeImageFolders, statesOfFiles } from '../../native/sync.ts';
import { type Edit, editsBetween } from '../image/difference.ts';
import { openFolder, pathIn } from '../image/files.ts';
import type { IndexTable } from '../image/index-table.ts';
import { type Entry, type FileEntry, readLines } from '../image/index-text.ts';
import type { ImageRef } from '../protocols.ts';
import { flushTree, letOthersRun, moveIntoPlace } from './folders.ts';
import { type HeadStart, Incoming, threads, wrongChunks } from './incoming.ts';
import type { SharePlacer } from './keeper.ts';
import { addedEntries, patchOf } from './patch.ts';
import { draftName, readSpareName, spareName } from './spare-names.ts';

/** A smaller image is linked and hashed in a few hundredths of a second. */
export const minSpareFiles = 1_000;
/** An app may have several images in each release. */
const maxSparesOfFolder = 4;
/** A disk can damage a file without changing its inode, so a hash does not count for long. */
const hashCountsMs = 3_600_000;
/** The instances of the new image start first. Shorter than the idle time of the placer. */
const delayMs = 2_000;
/** Longer than a tick of the clock that the kernel uses for inodes. */
const tickMs = 20;
/** Nobody waits for that work. */
const backgroundThreads = 1;
/** One thread looks at so many inodes in about 10 ms. */
const inodesAtOnce = 2_500;

interface Spare {
  readonly image: ImageRef;
  readonly folder: string;
  readonly hashedMs: number;
}

/** The spares of one share. They only save time, so a spare is dropped after any failure. */
export class Spares {
  readonly #keeper: SharePlacer;
  /** By folder of images: those that get a spare. */
  readonly #due = new Map<string, readonly ImageRef[]>();
  #timer: NodeJS.Timeout | undefined;
  readonly #inTurn = pLimit(1);

  constructor(keeper: SharePlacer) {
    this.#keeper = keeper;
  }

  /** Call it after an image was placed or removed, which changes the inodes that it shares with the spares beside it. */
  review(path: string, wanted: readonly ImageRef[] = []): void {
    this.#due.set(dirname(path), [...(this.#due.get(dirname(path)) ?? []), ...wanted]);
    this.#timer ??= setTimeout(() => this.work(), delayMs).unref();
  }

  /** Does now what is due. Never rejects. */
  work(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const due = [...this.#due];
    this.#due.clear();
    for (const [parent, wanted] of due) this.#inTurn(() => this.#workOn(parent, wanted)).catch(() => {});
    return this.#inTurn(() => {});
  }

  /** Frees their space. Returns whether there were any. */
  dropAll(): boolean {
    const parents = new Set([...this.#keeper.judged.keys()].map((path) => dirname(path)));
    const all = [...parents].flatMap((parent) => this.#sparesIn(parent));
    for (const { folder } of all) this.#drop(folder);
    return all.length > 0;
  }

  async #workOn(parent: string, wanted: readonly ImageRef[]): Promise<void> {
    const { store, nowMs } = this.#keeper;
    if (wanted.length === 0 && this.#sparesIn(parent).length === 0) return;
    await store.old.sweep(nowMs());
    for (const image of wanted) await this.#make(image);
    for (const [index, spare] of this.#sparesIn(parent).entries()) {
      if (index >= maxSparesOfFolder) this.#drop(spare.folder);
      else if (this.#countsSince(spare) > 0) await this.#renew(spare).catch(() => this.#drop(spare.folder));
    }
  }

  /** The newest comes first. */
  #sparesIn(parent: string): readonly Spare[] {
    const { store, judged } = this.#keeper;
    const folder = join(store.stateDir, 'incoming');
    const times = new Map(
      readdirSync(folder).flatMap((name) => {
        const { tree, hashedMs = null } = readSpareName(name) ?? {};
        return hashedMs === null ? [] : [[join(folder, tree ?? ''), hashedMs] as const];
      }),
    );
    return (times.size === 0 ? [] : [...judged])
      .filter(([path]) => dirname(path) === parent)
      .sort(([, a], [, b]) => b.ticket.time - a.ticket.time)
      .flatMap(([path, { record }]) => {
        const image = { path, id: record.placed?.id ?? '' };
        const tree = store.incomingOf(image);
        const hashedMs = times.get(tree);
        return hashedMs === undefined ? [] : [{ image, folder: spareName(tree, hashedMs), hashedMs }];
      });
  }

  /** A file whose inode has not changed since then needs no hash. 0: all files need one. */
  #countsSince({ hashedMs }: Spare): number {
    return hashedMs <= Date.now() && this.#keeper.nowMs() - hashedMs < hashCountsMs ? hashedMs : 0;
  }

  #drop(folder: string): void {
    if (existsSync(folder)) this.#keeper.store.old.take(folder);
  }

  async #make(image: ImageRef): Promise<void> {
    const { store, judged, authority } = this.#keeper;
    const layout = judged.get(image.path)?.record.placed?.id === image.id ? store.indexes.layout(image.id) : null;
    if (layout === null || this.#sparesIn(dirname(image.path)).some((each) => each.image.path === image.path)) return;
    const tree = store.incomingOf(image);
    const draft = new Incoming(draftName(tree), layout, () => authority.share);
    try {
      this.#drop(draft.tree);
      store.drafts.add(draft.tree);
      await draft.mirror(store.folderOf(image.path));
      await flushTree(draft.tree, draft.unflushed());
      renameSync(draft.tree, spareName(tree, await hashAll(draft.tree, layout)));
    } catch {
      this.#drop(draft.tree);
    } finally {
      store.drafts.delete(draft.tree);
      draft.close();
    }
  }

  async #renew({ image, folder, hashedMs }: Spare): Promise<void> {
    const { store } = this.#keeper;
    const layout = store.indexes.layout(image.id);
    if (layout === null) throw new Error('the index of the image is missing');
    await expectUntouched(folder, structureOf(layout), hashedMs);
    const doubtful = await inFolder(folder, (root) => doubtfulFiles(root, layout, hashedMs, backgroundThreads));
    if (doubtful.touched.length + doubtful.unusable.length > 0)
      renameSync(folder, spareName(store.incomingOf(image), await hashAll(folder, layout)));
  }

  /**
   * Moves the most similar spare to the incoming tree of the image, without the entries that must change. `donors` are the
   * folders of the images that it may have links to. Null: no spare fits.
   */
  async take(image: ImageRef, layout: IndexTable, donors: readonly string[]): Promise<HeadStart | null> {
    const { store } = this.#keeper;
    if (layout.fileCount < minSpareFiles) return null;
    const [nearest] = this.#sparesIn(dirname(image.path))
      .filter((spare) => donors.includes(store.folderOf(spare.image.path)))
      .flatMap((spare) => {
        const base = store.indexes.text(spare.image.id);
        const edits = base && editsBetween(base, layout.text);
        return edits ? [{ spare, edits, indexBytes: base.length }] : [];
      })
      .sort((a, b) => addedBytes(a.edits) - addedBytes(b.edits));
    if (nearest === undefined) return null;
    const { spare, edits, indexBytes } = nearest;
    const draft = draftName(store.incomingOf(spare.image));
    const removedLines = Buffer.concat(edits.map(({ removed }) => removed));
    try {
      store.drafts.add(draft);
      renameSync(spare.folder, draft);
      // After a power cut, a changed tree must not have the name of a spare.
      syncFolder(dirname(draft));
      const added = addedEntries(layout, edits);
      const former = readLines(removedLines).filter(({ kind }) => kind === 'folder');
      await expectUntouched(draft, [...structureOf(layout, added), ...former], spare.hashedMs);
      const work = await clear(draft, layout, removedLines, added, this.#countsSince(spare));
      moveIntoPlace(draft, store.incomingOf(image), false);
      return { ...work, folder: store.folderOf(spare.image.path), removedLines, indexBytes };
    } catch {
      this.#drop(draft);
      return null;
    } finally {
      store.drafts.delete(draft);
    }
  }
}

function addedBytes(edits: readonly Edit[]): number {
  return edits.reduce((sum, { added }) => sum + added.length, 0);
}

function inFolder<T>(folder: string, use: (root: number) => Promise<T>): Promise<T> {
  const root = openFolder(folder);
  return use(root).finally(() => closeSync(root));
}

/** Its folders and symbolic links. */
function structureOf(layout: IndexTable, ignored: ReadonlySet<number> = new Set()): readonly Entry[] {
  return layout.entries((number, letter) => (letter === 'd' || letter === 'l') && !ignored.has(number));
}

/** No other tree shares these inodes, so only somebody's edit changes them. That includes a further entry in a folder. */
async function expectUntouched(folder: string, entries: readonly Entry[], sinceMs: number): Promise<void> {
  for (const [index, { path }] of entries.entries()) {
    if (index % inodesAtOnce === 0) await letOthersRun();
    const { ctimeMs, mtimeMs } = lstatSync(pathIn(folder, path));
    // Each rename changes the inode of the root.
    if ((path === '/' ? mtimeMs : ctimeMs) >= sinceMs) throw new Error('the spare was changed');
  }
}

/** Removes what the new index lacks and what is damaged. Returns the work that remains. */
function clear(
  draft: string,
  layout: IndexTable,
  removedLines: Buffer,
  added: ReadonlySet<number>,
  sinceMs: number,
): Promise<Pick<HeadStart, 'pending' | 'pieces'>> {
  return inFolder(draft, async (root) => {
    const damaged = await damagedFiles(root, layout, sinceMs, threads, added);
    const changed = new Set([...added, ...damaged]);
    const { obsolete, opened, shrunk, pending } = patchOf(
      layout.entries((number, letter) => letter === 'd' || letter === 'h' || changed.has(number)),
      readLines(removedLines),
      new Set([...added].map((number) => layout.entry(number).path)),
      damaged.map((number) => layout.entry(number)),
    );
    makeImageFolders(root, opened);
    for (const { kind, path } of obsolete) {
      await letOthersRun();
      (kind === 'folder' ? rmdirSync : unlinkSync)(pathIn(`/proc/self/fd/${root}`, path));
    }
    // A build that is resumed after a power cut examines only the entries of its own index.
    await flushTree(draft, shrunk);
    return { pending, pieces: layout.piecesOf(changed) };
  });
}

/** Throws if a file is damaged. Returns a time of the file system from before the first hash. */
function hashAll(folder: string, layout: IndexTable): Promise<number> {
  return inFolder(folder, async (root) => {
    await sleep(tickMs);
    fchmodSync(root, fstatSync(root).mode);
    const startMs = Math.floor(fstatSync(root).ctimeMs);
    if ((await damagedFiles(root, layout, 0, backgroundThreads)).length > 0) throw new Error('a file is damaged');
    return startMs;
  });
}

/** Returns numbers of entries. The paths of `ignored` ones are not looked up, because they may lead through a former link. */
async function doubtfulFiles(
  root: number,
  layout: IndexTable,
  sinceMs: number,
  threadCount: number,
  ignored: ReadonlySet<number> = new Set(),
): Promise<{ readonly unusable: readonly number[]; readonly touched: readonly number[] }> {
  const [unusable, touched]: [number[], number[]] = [[], []];
  const count = inodesAtOnce * threadCount;
  for (let first = 0, end = 0; first < layout.entryCount; first = Math.max(first + 1, end)) {
    for (end = first; end < Math.min(layout.entryCount, first + count) && !ignored.has(end);) end++;
    if (end === first) continue;
    await letOthersRun();
    statesOfFiles(root, layout.lines(first, end), sinceMs, threadCount).forEach((state, index) => {
      if (state !== fileStates.untouched) (state === fileStates.touched ? touched : unusable).push(first + index);
    });
  }
  return { unusable, touched };
}

/** Returns numbers of entries. It hashes only the files whose inode has changed since that time. */
async function damagedFiles(
  root: number,
  layout: IndexTable,
  sinceMs: number,
  threadCount: number,
  ignored: ReadonlySet<number> = new Set(),
): Promise<readonly number[]> {
  const { unusable, touched } = await doubtfulFiles(root, layout, sinceMs, threadCount, ignored);
  const fileOf = (number: number): FileEntry => layout.entry(number) as FileEntry;
  const wrong = await wrongChunks(() => root, touched.map(fileOf), threadCount);
  return [...unusable, ...touched.filter((number) => wrong.has(fileOf(number)))];
}
