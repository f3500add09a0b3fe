// Reads the log of a database. A container controls these files, so no symbolic link is followed.
import { createHash } from 'node:crypto';
import { closeSync, constants, lstatSync, openSync, readSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { entriesOf } from '../../../../base/folder-entries.ts';
import { type Control, controlFile, readControl } from '../../../../features/databases/model/wal/control.ts';
import { firstRecordIn, LogReader, readThrough } from '../../../../features/databases/model/wal/reader.ts';
import {
  headOf,
  type LogIdentity,
  longHeaderBytes,
  segmentAt,
  segmentName,
  walFolder,
} from '../../../../features/databases/model/wal/segments.ts';
import { ignoring, withOpen, withSubfolder } from '../../../../lithos/volumes/work.ts';
import type { SnapshotLog } from '../../model/log-api.ts';

const absent = ignoring('ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO');
/** A volume with other content may have any number of folders. */
const maxFolders = 50;
/** An image has its data up to two levels deep. A subpath of the volume and `PGDATA` can add more. */
const [usualLevels, maxLevels] = [2, 6];

/** Gives `use` a path that stays in this folder below `top`, whatever is renamed meanwhile. Child processes can use it too. */
export function within<T>(top: string, below: string, use: (path: string) => Promise<T>): Promise<T> {
  const names = below.split('/').filter((name) => name !== '' && name !== '.');
  return withSubfolder(top, names, ({ fd }) => use(pathOf(fd)));
}

export function pathOf(fd: number): string {
  return `/proc/${process.pid}/fd/${fd}`;
}

/** The folders of each level, relative to `top`. It skips the inside of a database, which may hold a clone of another. */
function* levelsIn(top: string): Generator<readonly [level: number, folders: readonly string[]]> {
  const below = (folder: string): readonly string[] =>
    statOf(join(top, folder, 'PG_VERSION')) !== undefined
      ? []
      : entriesOf(join(top, folder))
          .filter((each) => each.isDirectory())
          .slice(0, maxFolders)
          .map(({ name }) => join(folder, name));
  let folders: readonly string[] = [''];
  for (let level = 0; level <= maxLevels; level++) {
    if (level > 0) folders = folders.flatMap(below).slice(0, maxFolders ** 2);
    yield [level, folders];
  }
}

/** The nearest folder that fits, relative to `top`. */
export function findFolder(top: string, fits: (folder: string) => boolean): string | null {
  for (const [, folders] of levelsIn(top)) {
    const found = folders.find((folder) => fits(join(top, folder)));
    if (found !== undefined) return found;
  }
  return null;
}

export function statOf(path: string): ReturnType<typeof lstatSync> {
  try {
    return lstatSync(path);
  } catch {
    return undefined;
  }
}

/** A volume may also hold a base backup or an earlier version. The server writes postmaster.opts at each start. */
export function dataFolderIn(top: string): string | null {
  let [found, latestMs]: [string | null, number] = [null, -1];
  for (const [level, folders] of levelsIn(top)) {
    for (const folder of folders.filter((each) => statOf(join(top, each, controlFile))?.isFile())) {
      const startedMs = Number(statOf(join(top, folder, 'postmaster.opts'))?.mtimeMs ?? 0);
      if (startedMs > latestMs) [found, latestMs] = [folder, startedMs];
    }
    if (level >= usualLevels && latestMs > 0) break;
  }
  return found;
}

export function withControlFile<T>(
  top: string,
  data: string,
  flags: number,
  use: (file: FileHandle) => Promise<T>,
): Promise<T> {
  const [folder = '', name = ''] = controlFile.split('/');
  return within(top, join(data, folder), (path) => withOpen(join(path, name), flags, use));
}

/** It is shorter if the file is. */
export async function readPart(file: FileHandle, position: number, bytes: number): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(bytes), 0, bytes, position);
  return buffer.subarray(0, bytesRead);
}

export const controlBytes = 512;

export async function controlIn(top: string, data = dataFolderIn(top)): Promise<Control | null> {
  if (data === null) return null;
  const bytes = await withControlFile(top, data, constants.O_RDONLY, (file) => readPart(file, 0, controlBytes)).catch(
    absent,
  );
  return bytes && readControl(bytes);
}

/** The segments in a folder. */
export interface Listing {
  readonly folder: string;
  readonly log: LogIdentity;
  /** The file with each segment. A recycled one has another name, and keeps its content until it is used again. */
  readonly names: ReadonlyMap<number, string>;
  /** All before it are complete. */
  readonly last: number;
}

function headIn(path: string): Buffer {
  const head = Buffer.alloc(longHeaderBytes);
  if (!statOf(path)?.isFile()) return head;
  try {
    const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      readSync(fd, head, 0, head.length, 0);
    } finally {
      closeSync(fd);
    }
  } catch (error) {
    absent(error as NodeJS.ErrnoException);
  }
  return head;
}

export function listSegments(folder: string, { system, timeline }: Control): Listing | null {
  const found = entriesOf(folder).flatMap(({ name }) => {
    const bytes = /^[0-9A-F]{24}$/.test(name) ? headIn(join(folder, name)) : null;
    const head = bytes && headOf(bytes);
    if (head?.system !== system) return [];
    const log = { system, timeline, segmentBytes: head.segmentBytes };
    const isOwn = segmentName(head.number, log) === name;
    return isOwn || bytes?.readUInt32LE(4) === timeline ? { name, log, number: head.number, isOwn } : [];
  });
  const own = found.filter(({ isOwn }) => isOwn).sort((a, b) => a.number - b.number);
  const newest = own.at(-1);
  if (newest === undefined) return null;
  const names = new Map([...found, ...own].map(({ number, name }) => [number, name]));
  return { folder, log: newest.log, names, last: newest.number };
}

/** Null: it is gone. With `isDurable`, the result outlasts a power cut. */
export async function readSegment(
  { folder, log, names }: Listing,
  number: number,
  isDurable = false,
): Promise<Buffer | null> {
  const name = names.get(number);
  if (name === undefined) return null;
  return withOpen(join(folder, name), constants.O_RDONLY, async (file) => {
    const bytes = await readPart(file, 0, log.segmentBytes);
    if (isDurable) await file.datasync();
    // The server overwrites a recycled file from its beginning.
    return headOf(await readPart(file, 0, longHeaderBytes))?.number === number ? bytes : null;
  }).catch(absent);
}

export interface OpenLog extends Listing {
  readonly control: Control;
  /** The folder of the database, relative to the volume. */
  readonly data: string;
}

/** Null: the volume has no log that can be replayed. */
export async function withLog<T>(top: string, use: (log: OpenLog) => Promise<T>): Promise<T | null> {
  const data = dataFolderIn(top);
  const control = await controlIn(top, data);
  if (data === null || !control?.canReplay || !statOf(join(top, data, walFolder))?.isDirectory()) return null;
  return within(top, join(data, walFolder), async (folder) => {
    const listing = listSegments(folder, control);
    return listing && use({ ...listing, control, data });
  });
}

/** For files that do not change. It reads only the end of the log. */
export function describeLog(top: string): Promise<SnapshotLog | null> {
  return withLog(top, async (open) => {
    const { log, names, last, control } = open;
    const numbers = [...names.keys()].filter((each) => each <= last && each >= segmentAt(control.start, log));
    for (const number of numbers.sort((a, b) => b - a)) {
      const segment = await readSegment(open, number);
      const first = segment && firstRecordIn(segment, number * log.segmentBytes);
      if (first === null) continue;
      const from = Math.max(first, control.start);
      const { end, lastCommit } = await readThrough(new LogReader(log, from), async (each) =>
        each === number ? segment : readSegment(open, each),
      );
      if (end > from)
        return { ...log, start: control.start, end, ...(lastCommit && { lastCommitMs: Math.ceil(lastCommit.atMs) }) };
    }
    return null;
  });
}

/** A file that is written again within this time may keep its time stamp. */
const tickMs = 50;

export interface FileState {
  /** Differs after each change. Null: the file has just been changed, so that is not certain. */
  readonly key: string | null;
  readonly bytes: number;
  readonly writtenAtMs: number;
}

export function stateOf(path: string): FileState {
  const nowMs = Date.now();
  const { ino = 0, size = 0, ctimeMs = 0, mtimeMs = 0, blocks = 0 } = statOf(path) ?? {};
  const key = Math.abs(nowMs - Number(ctimeMs)) < tickMs ? null : `${ino} ${size} ${ctimeMs}`;
  return { key, bytes: Number(blocks) * 512, writtenAtMs: Number(mtimeMs) };
}

/** Of all entries of a folder together. */
export function folderState(folder: string): FileState {
  const all = entriesOf(folder).map(({ name }) => stateOf(join(folder, name)));
  const keys = all.map(({ key }) => key);
  return {
    key: keys.includes(null) ? null : createHash('sha256').update(keys.sort().join()).digest('base64url'),
    bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
    writtenAtMs: all.reduce((newest, { writtenAtMs }) => Math.max(newest, writtenAtMs), 0),
  };
}
