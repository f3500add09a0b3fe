// Keeps a volume usable when the user of its container changes.
import { constants, type Stats } from 'node:fs';
import { type FileHandle, lchown, lstat, readdir } from 'node:fs/promises';
import { ignoring, maxLevels, type Owner, pathIn, type Work, withFolder, withOpen } from './work.ts';

/** The part of a volume's record that says whose files it has. Ids are those in the container, so they are valid on all hosts. */
export interface Ownership {
  /** The user for whom it was last prepared. */
  readonly owner?: Owner;
  /** A program has started as root since then, and may have left files of other users. */
  readonly hadRoot?: true | undefined;
  /** Users whose files are still to be given to `owner`. */
  readonly former?: readonly Owner[];
}

export interface NextUser {
  readonly user: Owner;
  /** The owner of the image's folder at the mount point, if there is one. */
  readonly ofImage: Owner | null;
}

const root: Owner = [0, 0];

function isSame(a: Owner, b: Owner): boolean {
  return a[0] === b[0] && a[1] === b[1];
}

/** Whether the user can create files in the folder. Root of the image mode always can. */
export function mayWrite(
  folder: Pick<Stats, 'uid' | 'gid' | 'mode'>,
  user: number,
  groups: readonly number[],
): boolean {
  const shift = folder.uid === user ? 6 : groups.includes(folder.gid) ? 3 : 0;
  return user === 0 || ((folder.mode >> shift) & 0o3) === 0o3;
}

/**
 * The ownership with which a container may start, once the files of `former` have changed their owner. `top` is the
 * owner of the volume's folder, if the user cannot write to it.
 */
export function nextOwnership(before: Ownership, { user, ofImage }: NextUser, top: Owner | null): Ownership {
  const isRoot = user[0] === 0;
  // An entry point that starts as root usually continues as the owner of the image's folder.
  const wanted = isRoot ? (ofImage?.[0] ? ofImage : null) : user;
  const owner = wanted ?? before.owner ?? root;
  const candidates = [
    ...(before.former ?? []),
    ...(before.owner ? [before.owner] : []),
    // Root can use all files, and may have chosen their owners deliberately.
    ...(!isRoot && before.hadRoot ? [root] : []),
    ...(!isRoot && top !== null ? [top] : []),
  ];
  const former = candidates.filter(
    (each, index) => !isSame(each, owner) && candidates.findIndex((other) => isSame(other, each)) === index,
  );
  return { owner, ...(isRoot ? { hadRoot: true } : {}), ...(former.length > 0 ? { former } : {}) };
}

/** Null: the file stays as it is. It keeps a group that is not the former user's own. */
export function changedOwner([uid, gid]: Owner, former: readonly Owner[], owner: Owner): Owner | null {
  const users = former.filter(([each]) => each === uid);
  if (users.length === 0) return null;
  const changed: Owner = [owner[0], users.some(([, group]) => group === gid) ? owner[1] : gid];
  return isSame(changed, [uid, gid]) ? null : changed;
}

/** Gives the files of the former users to the owner, and returns their number. Ids are those of the host. */
export async function changeOwners(
  volume: FileHandle,
  former: readonly Owner[],
  owner: Owner,
  work: Work,
): Promise<number> {
  let count = 0;
  const changeOf = ({ uid, gid }: Stats): Owner | null => changedOwner([uid, gid], former, owner);

  async function change(file: FileHandle): Promise<void> {
    const ids = changeOf(await file.stat());
    if (ids === null) return;
    await file.chown(...ids);
    count += 1;
    await work.flush(file);
  }

  async function visitEntry(folder: FileHandle, path: Buffer, level: number): Promise<void> {
    const stats = await lstat(path);
    if (stats.isDirectory()) return withFolder(path, (inner) => visit(inner, level + 1));
    const ids = changeOf(stats);
    if (ids === null) return;
    if (stats.isFile()) return withOpen(path, constants.O_RDONLY, change);
    await lchown(path, ...ids);
    count += 1;
    await work.flush(folder);
  }

  async function visit(folder: FileHandle, level: number): Promise<void> {
    if (level > maxLevels) throw new Error(`it has more than ${maxLevels} levels of folders`);
    for (const name of await readdir(pathIn(folder), { encoding: 'buffer' })) {
      work.check();
      // A container that shares the volume may remove or replace the entry meanwhile.
      await visitEntry(folder, pathIn(folder, name), level).catch(ignoring('ENOENT', 'ENOTDIR', 'ELOOP', 'ENXIO'));
    }
    await change(folder);
  }

  await visit(volume, 0);
  await work.finish(`/proc/${process.pid}/fd/${volume.fd}`);
  return count;
}
