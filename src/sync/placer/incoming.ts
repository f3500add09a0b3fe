import {
  chmodSync,
  closeSync,
  constants,
  copyFileSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  ftruncateSync,
  futimesSync,
  lchownSync,
  linkSync,
  lstatSync,
  mkdirSync,
  type Stats,
  symlinkSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { groupBy } from '../../base/group-by.ts';
import { closing, digestAt, openFolder, openIn, pathIn, readChunks, verifiedParts } from '../image/files.ts';
import { chunkBytes, type Entry, type FileEntry, type FolderEntry } from '../image/index-text.ts';
import { type Chunk, chunksOf, isHole, type Layout, type Place, sizeOf } from '../image/layout.ts';
import type { Needs, PieceRef } from '../protocols.ts';
import type { Share } from './config.ts';
import { expectSpace, isDiskFull, isRoot, letOthersRun } from './folders.ts';

/** A folder whose files may be reused. */
export interface Donor {
  readonly folder: string;
  readonly mayLink: boolean;
  entries(): readonly Entry[];
}

const blockBytes = 4_096;
const writing = constants.O_WRONLY | constants.O_CREAT;

/**
 * Builds one image in a folder that only the placer can enter. There is no journal: after a restart, the files that
 * exist are hashed again. Every byte is hashed on this host before it counts, including reused files.
 */
export class Incoming {
  readonly tree: string;
  readonly layout: Layout;
  readonly #share: () => Share;
  /** Offsets of the chunks that each file lacks. A complete file has its attributes and is not in the map. */
  readonly #gaps = new Map<FileEntry, Set<number>>();
  #fd: number | null = null;
  #isClosed = false;
  #reusedBytes = 0;

  constructor(tree: string, layout: Layout, share: () => Share) {
    this.tree = tree;
    this.layout = layout;
    this.#share = share;
  }

  /** Work that is under way fails at its next step. */
  close(): void {
    if (this.#fd !== null && !this.#isClosed) closeSync(this.#fd);
    this.#isClosed = true;
  }

  get #root(): number {
    if (this.#isClosed) throw new Error('the image is no longer wanted');
    this.#fd ??= openFolder(this.tree);
    return this.#fd;
  }

  /** Relative to the open root, so that the length of the root's own path does not count. */
  #pathOf({ path }: Entry): Buffer {
    return pathIn(`/proc/self/fd/${this.#root}`, path);
  }

  #expectSpace(bytes: number): void {
    expectSpace(this.tree, bytes, this.#share().keepFree);
  }

  async prepare(donors: readonly Donor[]): Promise<void> {
    const isResumed = existsSync(this.tree);
    if (!isResumed) mkdirSync(this.tree, 0o700);
    for (const entry of this.layout.entries) {
      await letOthersRun();
      const exists = entry.path === '/' || (isResumed && existsSync(this.#pathOf(entry)));
      if (entry.kind === 'file') {
        this.#forget(entry);
        if (exists) await this.#resume(entry);
      } else if (entry.kind === 'folder' && exists) chmodSync(this.#pathOf(entry), 0o700);
      else if (entry.kind === 'folder') {
        expectSpace(this.tree, blockBytes, 0);
        mkdirSync(this.#pathOf(entry), 0o700);
      }
    }
    for (const donor of donors) if (this.#gaps.size > 0 && existsSync(donor.folder)) await this.#reuse(donor);
    for (const chunk of this.layout.pieces.flat()) {
      const present = chunk.places.find((place) => !this.#lacks(place));
      if (present === undefined || !this.#isMissing(chunk)) continue;
      await letOthersRun();
      this.#store([chunk], readChunks(this.#root, [{ ...chunk, places: [present] }]));
    }
  }

  #forget(file: FileEntry): void {
    const offsets = new Set<number>();
    for (const [index, digest] of file.digests.entries()) if (!isHole(digest)) offsets.add(index * chunkBytes);
    this.#gaps.set(file, offsets);
  }

  #lacks({ file, offset }: Place): boolean {
    return this.#gaps.get(file)?.has(offset) === true;
  }

  #isMissing({ places }: Chunk): boolean {
    return places.some((place) => this.#lacks(place));
  }

  /** Keeps the correct chunks of an existing file, or removes the file. */
  async #resume(file: FileEntry): Promise<void> {
    const path = this.#pathOf(file);
    const stats = lstatSync(path);
    // A hard link shares its content and attributes with a placed image, so it must never be changed.
    const isShared = stats.nlink > 1;
    if (stats.isFile() && (!isShared || hasAttributes(stats, file))) {
      if (!isShared) chmodSync(path, 0o600);
      const fd = openIn(this.#root, file.path, isShared ? constants.O_RDONLY : constants.O_RDWR);
      try {
        if (!isShared) ftruncateSync(fd, file.size);
        const gaps = await wrongChunks(fd, file);
        if (gaps.size === 0) {
          if (!isShared) setAttributes(fd, file);
          this.#gaps.delete(file);
          return;
        }
        if (!isShared && ![...gaps].some((offset) => isHole(file.digests[offset / chunkBytes] ?? ''))) {
          this.#gaps.set(file, gaps);
          return;
        }
      } finally {
        closeSync(fd);
      }
    }
    unlinkSync(this.#pathOf(file));
  }

  async #reuse({ folder, mayLink, entries }: Donor): Promise<void> {
    const contentOf = ({ digests }: FileEntry): string => digests.join();
    const wanted = new Map(
      groupBy(
        [...this.#gaps.keys()].filter(({ size }) => size > 0),
        contentOf,
      ),
    );
    const root = openFolder(folder);
    try {
      for (const old of entries()) {
        if (old.kind !== 'file') continue;
        for (const file of wanted.get(contentOf(old)) ?? []) {
          await letOthersRun();
          if (!this.#adopt(root, old, file, mayLink)) break;
          await this.#resume(file);
          if (this.#gaps.has(file)) break;
          this.#reusedBytes += file.size;
        }
        wanted.delete(contentOf(old));
      }
    } finally {
      closeSync(root);
    }
  }

  /** Links or copies a file without verifying it. False: the old file is unusable. */
  #adopt(donor: number, old: FileEntry, file: FileEntry, mayLink: boolean): boolean {
    const path = this.#pathOf(file);
    try {
      return closing(openIn(donor, old.path), (fd) => {
        const stats = fstatSync(fd);
        if (!stats.isFile() || stats.size !== file.size) return false;
        if (existsSync(path)) unlinkSync(path);
        this.#forget(file);
        if (mayLink && hasAttributes(stats, file) && link(pathIn(`/proc/self/fd/${donor}`, old.path), path, stats))
          return true;
        this.#expectSpace(file.size);
        copyFileSync(`/proc/self/fd/${fd}`, path, constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL);
        return true;
      });
    } catch (error) {
      if (isDiskFull(error)) throw error;
      return false;
    }
  }

  /** Throws if the rest does not fit on the disk. */
  needs(): Needs {
    const missing: Needs['missing'][number][] = [];
    let missingBytes = 0;
    for (const [piece, chunks] of this.layout.pieces.entries()) {
      const only = chunks.flatMap((chunk, index) => (this.#isMissing(chunk) ? [index] : []));
      if (only.length > 0) missing.push([piece, only.length === chunks.length ? null : only]);
      missingBytes += sizeOf(chunksOf(this.layout, piece, only));
    }
    let blocks = 0;
    for (const [{ size }, gaps] of this.#gaps) blocks += Math.ceil(Math.min(size, gaps.size * chunkBytes) / blockBytes);
    if (blocks > 0) this.#expectSpace(blocks * blockBytes);
    return { kind: 'needs', pieces: this.layout.pieces.length, missing, missingBytes, reusedBytes: this.#reusedBytes };
  }

  /** False: the bytes are wrong, and nothing was written. */
  write({ piece, only }: PieceRef, bytes: Buffer): boolean {
    return this.#store(chunksOf(this.layout, piece, only), bytes);
  }

  #store(chunks: readonly Chunk[], bytes: Buffer): boolean {
    const parts = verifiedParts(chunks, bytes);
    if (parts === null) return false;
    this.#expectSpace(bytes.length);
    for (const [{ places }, part] of parts) {
      for (const { file, offset } of places) {
        const gaps = this.#gaps.get(file);
        if (gaps?.has(offset) !== true) continue;
        closing(openIn(this.#root, file.path, writing), (fd) => {
          for (let at = 0; at < part.length; ) at += writeSync(fd, part, at, part.length - at, offset + at);
          gaps.delete(offset);
          if (gaps.size === 0) this.#seal(fd, file);
        });
      }
    }
    return true;
  }

  #seal(fd: number, file: FileEntry): void {
    if (isHole(file.digests.at(-1) ?? '')) ftruncateSync(fd, file.size);
    setAttributes(fd, file);
    this.#gaps.delete(file);
  }

  read({ piece, only }: PieceRef): Buffer {
    const chunks = chunksOf(this.layout, piece, only);
    if (chunks.some((chunk) => this.#isMissing(chunk))) throw new Error('the piece has not arrived yet');
    return readChunks(this.#root, chunks);
  }

  /** Creates links last, so that nothing is ever written through one. `mtime` is for the root folder. */
  async complete(mtime: number): Promise<void> {
    if ([...this.#gaps.values()].some(({ size }) => size > 0)) throw new Error('the image is incomplete');
    for (const file of this.#gaps.keys()) {
      await letOthersRun();
      closing(openIn(this.#root, file.path, writing), (fd) => this.#seal(fd, file));
    }
    // Children come before their folder, whose mode may forbid changes.
    for (const entry of this.layout.entries.toReversed()) {
      if (entry.kind === 'file') continue;
      await letOthersRun();
      if (entry.kind === 'link') {
        const path = this.#pathOf(entry);
        if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) unlinkSync(path);
        symlinkSync(Buffer.from(entry.target, 'latin1'), path);
        if (isRoot) lchownSync(path, entry.uid, entry.gid);
      } else {
        closing(openIn(this.#root, entry.path), (fd) =>
          setAttributes(fd, entry.path === '/' ? { ...entry, mtime } : entry),
        );
      }
    }
  }
}

/** An ordinary user must be able to read what it serves, and to move the root folder. */
function modeOf({ kind, path, mode }: FileEntry | FolderEntry): number {
  return isRoot ? mode : mode | (kind === 'file' ? 0o400 : path === '/' ? 0o700 : 0o500);
}

function setAttributes(fd: number, entry: FileEntry | FolderEntry): void {
  if (isRoot) fchownSync(fd, entry.uid, entry.gid);
  fchmodSync(fd, modeOf(entry));
  futimesSync(fd, entry.mtime, entry.mtime);
}

function hasAttributes({ size, mode, uid, gid, mtimeMs }: Stats, file: FileEntry): boolean {
  const isOwned = !isRoot || (uid === file.uid && gid === file.gid);
  return isOwned && size === file.size && (mode & 0o7777) === modeOf(file) && mtimeMs === file.mtime * 1000;
}

export async function wrongChunks(fd: number, { digests, size }: FileEntry): Promise<Set<number>> {
  const offsets = new Set<number>();
  for (const [index, digest] of digests.entries()) {
    if (index > 0) await letOthersRun();
    if (digestAt(fd, index * chunkBytes, size) !== digest) offsets.add(index * chunkBytes);
  }
  return offsets;
}

/** False across devices, if the file has too many links, or if it was exchanged after `stats` were read. */
function link(from: Buffer, to: Buffer, stats: Stats): boolean {
  try {
    linkSync(from, to);
  } catch {
    return false;
  }
  if (lstatSync(to).ino === stats.ino) return true;
  unlinkSync(to);
  return false;
}
