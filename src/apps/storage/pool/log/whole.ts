// Gives the snapshot of a volume the log that is outside the pool. The log is copied after the data, so it has all that the
// data needs, and the server need not pause.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { isNoSpace } from '../../../../base/no-space.ts';
import { segmentAt, walFolder } from '../../../../features/databases/model/wal/segments.ts';
import { KeeperError } from '../../model/keeper-api.ts';
import { deleteTree, liftLimit, snapshotSubvolume } from '../btrfs.ts';
import { copyFiles, start } from '../programs.ts';
import { controlIn, dataFolderIn, folderState, listSegments, statOf, within } from './files.ts';
import { lackingBytes, type Mirroring, mirror, mirrorName } from './mirror.ts';
import { markedFolderIn, prepare, showsLog, vacantFolderIn, withMirror } from './outside.ts';

/**
 * A file that is created in a snapshot can get the number and the generation of a later folder in the live volume, and
 * `btrfs send` would take both for the same. So the live volume has empty files for the segments that begin meanwhile.
 */
const spareCount = 16;
const maxAttempts = 5;

/** Opens a subvolume without the mounts in it. The mount is in a temporary namespace, so a crash leaves nothing behind. */
async function withoutMounts<T>(subvolume: string, use: (view: string) => Promise<T>): Promise<T> {
  const script = 'mount --bind "$1" "$1" && cd "$1" && echo && exec cat';
  const { child, done } = start(['unshare', '--mount', 'sh', '-c', script, 'sh', subvolume], 'pipe');
  child.stdin?.on('error', () => {});
  await Promise.race([once(child.stdout as Readable, 'data'), done]);
  const view = await open(`/proc/${child.pid}/cwd`).finally(() => child.stdin?.end());
  return use(`/proc/self/fd/${view.fd}/.`).finally(() => view.close());
}

/** By the path of a log: what the mirror in its live volume has. */
const mirrored = new Map<string, Map<string, string>>();

export function forgetMirror(log: string): void {
  mirrored.delete(log);
}

/** Copies most of the log into the live volume, where all later snapshots share it. A full volume only makes them larger. */
export async function refreshMirror(
  subvolume: string,
  log: string,
  requireRoom?: Mirroring['requireRoom'],
): Promise<void> {
  const known = mirrored.get(log) ?? new Map<string, string>();
  for (const other of mirrored.keys()) if (!existsSync(other)) mirrored.delete(other);
  mirrored.set(log, known);
  await withoutMounts(subvolume, async (view) => {
    const data = markedFolderIn(view);
    if (data === null) return;
    await within(view, join(data, walFolder), (point) =>
      withMirror(point, async (files, spares) => {
        for (let count = readdirSync(spares).length; count < spareCount; count++)
          writeFileSync(join(spares, `${count}`), '');
        await mirror(log, files, { control: await controlIn(view, data), known, requireRoom });
      }),
    );
  }).catch((error: unknown) => {
    if (!isNoSpace(error) && !(error instanceof KeeperError && error.code === 'full')) throw error;
  });
}

/** How much of the log is not in the pool yet. */
export function unmirroredBytes(subvolume: string, log: string): Promise<number> {
  return withoutMounts(subvolume, async (view) => {
    const data = markedFolderIn(view);
    if (data === null) return folderState(log).bytes;
    return lackingBytes(log, join(view, data, walFolder, mirrorName, 'files'), await controlIn(view, data));
  });
}

/** The folder of the database in a snapshot. */
function ownerIn(snapshot: string, subvolume: string, log: string): string | null {
  const found = markedFolderIn(snapshot) ?? vacantFolderIn(snapshot);
  const data = found ?? dataFolderIn(snapshot);
  if (found !== null || data === null) return found;
  // Only the mount shows that the files in this folder are outdated.
  const isPoint =
    statOf(join(snapshot, data, walFolder))?.isDirectory() && showsLog(join(subvolume, data, walFolder), log);
  return isPoint ? data : null;
}

/** Returns false if the server may have recycled a segment that the snapshot needs. */
async function complete(
  subvolume: string,
  log: string,
  snapshot: string,
  data: string,
  requireRoom: Mirroring['requireRoom'],
): Promise<boolean> {
  const [control, point] = [await controlIn(snapshot, data), join(snapshot, data, walFolder)];
  if (statOf(join(point, mirrorName))?.uid !== 0) await prepare(point);
  const known = new Map(mirrored.get(log));
  await withMirror(point, (files, spares) => mirror(log, files, { control, known, spares, requireRoom }));
  const files = join(point, mirrorName, 'files');
  const [listing, now] = [control && listSegments(files, control), await controlIn(subvolume, data)];
  const aside = join(snapshot, data, randomUUID());
  renameSync(files, aside);
  await rm(point, { recursive: true });
  renameSync(aside, point);
  if (control === null || listing === null) return true;
  // The server recycles segments only after its control file has named a later one.
  return now !== null && segmentAt(now.start, listing.log) === segmentAt(control.start, listing.log);
}

/** What a snapshot has of the log. */
export interface Included {
  /** The key of the log's state. */
  readonly key: string | null;
  /** The log is in a folder of its own, so the database does not start on the snapshot. */
  readonly isAside: boolean;
}

/** Makes a writable snapshot that has the log. The caller seals it. */
export async function snapshotWithLog(
  subvolume: string,
  log: string,
  to: string,
  { hasLimit, requireRoom }: { readonly hasLimit: boolean } & Pick<Mirroring, 'requireRoom'>,
): Promise<Included> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const { key, bytes } = folderState(log);
    await snapshotSubvolume(subvolume, to, 'writable');
    if (hasLimit) await liftLimit(to);
    const data = ownerIn(to, subvolume, log);
    if (data === null) {
      // The folder of the database has been moved too deep. The snapshot must still lose no file.
      const aside = join(to, `${walFolder}-${randomUUID()}`);
      await requireRoom?.(bytes);
      mkdirSync(aside);
      await copyFiles(log, aside);
      return { key, isAside: true };
    }
    if (await complete(subvolume, log, to, data, requireRoom)) return { key, isAside: false };
    await deleteTree(to);
  }
  throw new KeeperError('busy', `the log of ${subvolume} is recycled faster than it can be copied`);
}
