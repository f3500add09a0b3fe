// Makes a folder equal to a log that is being written. It writes only the pages that differ, so that snapshots share the
// others and a copy does not send them again.
import { constants, type Dirent, existsSync, mkdirSync, readdirSync, renameSync, type Stats } from 'node:fs';
import { chmod, chown, type FileHandle, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Control } from '../../../../features/databases/model/wal/control.ts';
import { pageAddress, pageBytes, segmentNamed } from '../../../../features/databases/model/wal/segments.ts';
import { ignoring, withOpen } from '../../../../lithos/volumes/work.ts';
import { run } from '../programs.ts';
import { type Listing, listSegments, pathOf, readPart, stateOf, statOf, within } from './files.ts';

export interface Mirroring {
  /** Null: it is not known which files the server has used, so all are copied whole. */
  readonly control: Control | null;
  /** By relative path: the state of each source that the mirror has. It is kept up to date. */
  readonly known: Map<string, string>;
  /** A folder with empty files. They are renamed instead of creating new ones. */
  readonly spares?: string;
  /** Rejects if that many bytes may not be written. */
  readonly requireRoom?: ((bytes: number) => Promise<void>) | undefined;
}

/** The name of the folder with the mirror. An entry of a log with that name is left out. */
export const mirrorName = '.mirror';

const chunkBytes = 2 ** 20;
const maxLevels = 3;

function entriesToCopy(source: string, listing: Listing | null, below = ''): readonly Dirent[] {
  const isAllowed = below.split('/').length < maxLevels;
  // Later segments are recycled or empty files, or have only what was written since the listing.
  const isLater = (name: string): boolean => listing !== null && (segmentNamed(name, listing.log) ?? -1) > listing.last;
  return readdirSync(source, { withFileTypes: true }).filter(
    (each) => (each.isFile() || (isAllowed && each.isDirectory())) && !isLater(each.name) && each.name !== mirrorName,
  );
}

/** The size of the files that the mirror does not have yet. */
export function lackingBytes(source: string, target: string, control: Control | null): number {
  return entriesToCopy(source, control && listSegments(source, control))
    .filter(({ name }) => statOf(join(target, name)) === undefined)
    .reduce((sum, { name }) => sum + stateOf(join(source, name)).bytes, 0);
}

/** The result has all that was written before the call, and no hole after that. Only root may reach `target`. */
export async function mirror(source: string, target: string, how: Mirroring, below = ''): Promise<void> {
  const listing = below === '' && how.control !== null ? listSegments(source, how.control) : null;
  const kinds = new Map(entriesToCopy(source, listing, below).map((each) => [each.name, each.isDirectory()]));
  const drop = async (name: string): Promise<void> => {
    for (const path of how.known.keys()) if (`${path}/`.startsWith(`${join(below, name)}/`)) how.known.delete(path);
    await rm(join(target, name), { recursive: true, force: true });
  };
  for (const each of readdirSync(target, { withFileTypes: true }))
    if (kinds.get(each.name) !== each.isDirectory()) await drop(each.name);
  for (const [name, isFolder] of kinds) {
    const [from, to, path] = [join(source, name), join(target, name), join(below, name)];
    const last = listing !== null && segmentNamed(name, listing.log) === listing.last ? listing : null;
    const { key } = stateOf(from);
    const state = `${key} ${last?.last}`;
    if (!isFolder && key !== null && how.known.get(path) === state && existsSync(to)) continue;
    how.known.delete(path);
    if (isFolder) mkdirSync(to, { recursive: true });
    const copy = (): Promise<void> =>
      isFolder ? within(`${source}/.`, name, (folder) => mirror(folder, to, how, path)) : copyFile(from, to, last, how);
    // The pool may have damaged the mirror.
    const done = await copy()
      .catch(async (error: NodeJS.ErrnoException) =>
        error.code === 'EIO' && !isFolder ? drop(name).then(copy) : Promise.reject(error),
      )
      .catch(ignoring('ENOENT'));
    if (done === null) await drop(name);
    else if (!isFolder && key !== null) how.known.set(path, state);
  }
  await takeOwner(`${target}/.`, await stat(source));
}

export async function takeOwner(path: string, { uid, gid, mode }: Stats): Promise<void> {
  const own = statOf(path);
  if (own?.uid !== uid || own.gid !== gid) await chown(path, uid, gid);
  if ((Number(own?.mode) & 0o7777) !== (mode & 0o777)) await chmod(path, mode & 0o777);
}

/** The server writes a segment in order, so all pages before the last used one are complete. */
async function usedBytes(file: FileHandle, size: number, first: number): Promise<number> {
  for (let at = Math.ceil(size / chunkBytes - 1) * chunkBytes; at >= 0; at -= chunkBytes) {
    const chunk = await readPart(file, at, chunkBytes);
    for (let page = chunkBytes - pageBytes; page >= 0; page -= pageBytes)
      if (pageAddress(chunk, page) === first + at + page) return at + page + pageBytes;
  }
  return 0;
}

/** `last` is set if the file is the last segment of that listing. Its unused pages become zeros. */
function copyFile(from: string, to: string, last: Listing | null, how: Mirroring): Promise<void> {
  return withOpen(from, constants.O_RDONLY, async (source) => {
    const stats = await source.stat();
    const [size, storedBytes] = stats.isFile() ? [stats.size, stats.blocks * 512] : [0, 0];
    const first = last !== null && size <= last.log.segmentBytes ? last.last * last.log.segmentBytes : null;
    const used = first === null ? size : await usedBytes(source, size, first);
    const [spare] = how.spares === undefined || existsSync(to) ? [] : readdirSync(how.spares);
    if (spare !== undefined) renameSync(join(how.spares ?? '', spare), to);
    await withOpen(to, constants.O_RDWR | constants.O_CREAT, async (target) => {
      // A hole can have terabytes, and cp(1) skips it.
      if (first === null && size > storedBytes + chunkBytes) {
        await how.requireRoom?.(storedBytes);
        return void (await run('cp', '--sparse=always', pathOf(source.fd), pathOf(target.fd)));
      }
      if ((await target.stat()).size !== size) await target.truncate(size);
      for (let at = 0; at < size; at += chunkBytes) {
        const wanted = Buffer.alloc(Math.min(chunkBytes, size - at));
        if (at < used) await source.read(wanted, 0, Math.min(wanted.length, used - at), at);
        await patch(target, at, wanted, how);
      }
    });
    // After a power cut, the server would write other records at the positions that the snapshot has.
    if (first !== null) await source.datasync();
    await takeOwner(to, stats);
  });
}

async function patch(target: FileHandle, at: number, wanted: Buffer, { requireRoom }: Mirroring): Promise<void> {
  const present = await readPart(target, at, wanted.length);
  const differs = (page: number): boolean =>
    !wanted.subarray(page, page + pageBytes).equals(present.subarray(page, page + pageBytes));
  let [from, to] = [0, Math.ceil(wanted.length / pageBytes) * pageBytes];
  while (from < to && !differs(from)) from += pageBytes;
  while (to > from && !differs(to - pageBytes)) to -= pageBytes;
  if (from < to) await requireRoom?.(to - from);
  await writeAll(target, wanted.subarray(from, to), at + from);
}

/** On a full disk, a write may store only a part without an error. */
export async function writeAll(file: FileHandle, bytes: Buffer, position: number): Promise<void> {
  for (let done = 0; done < bytes.length;)
    done += (await file.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
}
