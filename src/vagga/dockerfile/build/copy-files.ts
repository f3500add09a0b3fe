// Writes selected files into a root.
import {
  chmodSync,
  constants,
  copyFileSync,
  lchownSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { posix } from 'node:path';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';
import { changedMode } from './copy-mode.ts';
import { foldersTo, hostPath, resolveIn, statIn } from './root-paths.ts';
import { type Match, type Selected, stampOf } from './select.ts';

export type Owner = readonly [uid: number, gid: number];

export interface Destination {
  readonly root: string;
  /** Null: entries keep their owners, and new parents belong to root. */
  readonly owner: Owner | null;
  readonly chmod: string | null;
}

export function setOwner(path: Buffer, [uid, gid]: Owner): void {
  try {
    lchownSync(path, uid, gid);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
    throw new Error(`the owner ${uid}:${gid} is not among your ids; see /etc/subuid and /etc/subgid`);
  }
}

/** The host path of a resolved path, for functions that take text. Replacing a byte could turn it into the name of a link. */
export function textPath(root: string, path: string): string {
  if (toBytes(fromBytes(path)) !== path) throw new Error(`the path ${fromBytes(path)} is not valid UTF-8`);
  return root + fromBytes(path);
}

/** Creates the missing folders of a path, and returns it without links. */
export function makeFolders(root: string, path: string, owner: Owner | null): string {
  const real = resolveIn(root, path);
  for (const folder of foldersTo(real)) {
    const stats = statIn(root, folder);
    if (stats?.isDirectory()) continue;
    if (stats !== undefined) throw new Error(`${fromBytes(folder)} is not a folder`);
    mkdirSync(hostPath(root, folder), 0o755);
    if (owner !== null) setOwner(hostPath(root, folder), owner);
  }
  return real;
}

/**
 * Copies a file to `path`, or the content of a folder into it. A file replaces a link at `path`. With `whole`, the folder at
 * `path` also gets the attributes of the match.
 */
export function copyMatch(
  from: { readonly root: string; readonly mayChange: boolean },
  { entries }: Match,
  to: Destination,
  path: string,
  whole = false,
): void {
  const [top] = entries;
  if (top === undefined) return;
  const start =
    top.kind === 'folder'
      ? makeFolders(to.root, path, to.owner)
      : posix.join(makeFolders(to.root, posix.dirname(path), to.owner), posix.basename(path));
  const firstNames = new Map<number, Buffer>();
  const folders: [Buffer, Selected][] = [];
  for (const entry of entries) {
    const place = posix.join(start, entry.below);
    if (entry.kind === 'folder') {
      ensureFolder(to.root, place);
      if (entry !== top || whole) folders.push([hostPath(to.root, place), entry]);
      continue;
    }
    const [source, target] = [hostPath(from.root, entry.path), hostPath(to.root, place)];
    const there = statIn(to.root, place);
    if (there?.isDirectory()) throw new Error(`${fromBytes(place)} is a folder, and cannot be replaced by a file`);
    if (there !== undefined) unlinkSync(target);
    const first = entry.inode === null ? undefined : firstNames.get(entry.inode);
    if (first !== undefined) linkSync(first, target);
    else if (entry.kind === 'link') symlinkSync(Buffer.from(entry.target, 'latin1'), target);
    else copyFileSync(source, target, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE);
    if (entry.inode !== null) firstNames.set(entry.inode, target);
    if (from.mayChange && entry.kind === 'file') expectUnchanged(source, entry);
    setAttributes(target, entry, to);
  }
  // The content of a folder changes its time.
  for (const [target, entry] of folders.reverse()) setAttributes(target, entry, to);
}

/** Call after reading a file of the context. If it has changed, the layer would not match its key. */
export function expectUnchanged(source: Buffer, { path, stamp }: Selected): void {
  if (stampOf(lstatSync(source)) !== stamp)
    throw new Error(`${fromBytes(path.slice(1))} changed during the build; build again`);
}

/** Like Docker, this does not follow a link, such as /lib. */
function ensureFolder(root: string, path: string): void {
  const stats = statIn(root, path);
  if (stats === undefined) mkdirSync(hostPath(root, path));
  else if (!stats.isDirectory()) {
    const kind = stats.isSymbolicLink() ? 'symbolic link' : 'file';
    throw new Error(`${fromBytes(path)} is a ${kind}, and cannot be replaced by a folder`);
  }
}

function setAttributes(path: Buffer, { kind, uid, gid, mode, mtimeMs }: Selected, { owner, chmod }: Destination): void {
  setOwner(path, owner ?? [uid, gid]);
  // A change of the owner clears the set-id bits, so the mode comes after it.
  if (kind !== 'link') chmodSync(path, changedMode(chmod, mode, kind === 'folder'));
  lutimesSync(path, mtimeMs / 1000, mtimeMs / 1000);
}
