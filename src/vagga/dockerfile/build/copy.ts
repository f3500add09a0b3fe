// Performs COPY, ADD and WORKDIR in the worker.
import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { toBytes } from '../../../base/byte-text.ts';
import { userIds } from '../../../oci/user.ts';
import type { Copy, CopySource, MakeFolder } from '../plan.ts';
import { unpackArchive } from './copy-archive.ts';
import { copyMatch, type Destination, makeFolders, type Owner } from './copy-files.ts';
import type { Overlays } from './overlays.ts';
import { foldersTo, hostPath, resolveIn, statIn, textIn } from './root-paths.ts';
import { type Match, select } from './select.ts';
import type { Input, Lowers } from './tasks.ts';

interface Place {
  readonly overlays: Overlays;
  readonly lowers: Lowers;
  readonly folder: string;
}

export function makeWorkdir(root: string, { path, user }: MakeFolder): void {
  makeFolders(root, toBytes(path), user === '' ? null : ownerOf(root, user));
}

/** A user without a group has the group of its entry in /etc/passwd, or its own number. */
function ownerOf(root: string, text: string): Owner {
  const isNumber = /^\d+$/.test(text);
  const { uid = 0, gid } =
    (isNumber ? { uid: Number(text), gid: null } : userIds(text, (file) => textIn(root, file))) ?? {};
  return [uid, gid ?? uid];
}

export async function copy(action: Copy, inputs: readonly Input[], { overlays, lowers, folder }: Place): Promise<void> {
  const { chown, chmod, from, link } = action;
  const usual: Owner | null = from.kind === 'context' ? [0, 0] : null;
  const copyInto = async (root: string, owner: Owner | null): Promise<void> => {
    for (const [index, source] of action.sources.entries())
      await copySource(action, source, inputs[index]!, { root, owner, chmod }, overlays);
  };
  if (!link)
    return overlays.writing(lowers, folder, (root) => copyInto(root, chown === null ? usual : ownerOf(root, chown)));
  // With --link, the result does not depend on the files below it.
  mkdirSync(join(folder, 'fs'), { recursive: true });
  await copyInto(
    join(folder, 'fs'),
    chown === null ? usual : await overlays.reading(lowers, (root) => ownerOf(root, chown)),
  );
}

async function copySource(
  action: Copy,
  source: CopySource,
  input: Input,
  to: Destination,
  overlays: Overlays,
): Promise<void> {
  const destination = toBytes(action.destination);
  const unpacks = source.kind !== 'text' && source.unpacks;
  const copyAll = async (root: string, matches: readonly Match[], mayChange = false): Promise<void> => {
    for (const match of matches) {
      const { kind, path } = match.entries[0]!;
      const archiveTo = { ...to, owner: action.chown === null ? null : to.owner };
      if (unpacks && kind === 'file' && (await unpackArchive(hostPath(root, path), archiveTo, destination, overlays)))
        continue;
      if (action.parents && source.kind === 'path')
        copyWithParents({ root, mayChange }, match, source.pattern, to, destination);
      else {
        const isInto = destination.endsWith('/') || statIn(to.root, resolveIn(to.root, destination))?.isDirectory();
        const place = kind !== 'folder' && isInto ? posix.join(destination, posix.basename(match.name)) : destination;
        copyMatch({ root, mayChange }, match, to, place);
      }
    }
  };
  if (input.kind === 'context') return copyAll(input.root, input.matches, true);
  if (input.kind === 'root') return overlays.reading(input.lowers, (root) => copyAll(root, select(root, input.wanted)));
  return overlays.scratch((root) => {
    const name = source.kind === 'text' ? source.name : source.kind === 'url' ? nameOfUrl(source.url) : '';
    const file = join(root, name);
    if (input.kind === 'host') copyFileSync(input.path, file);
    else writeFileSync(file, source.kind === 'text' ? source.text : '');
    chmodSync(file, source.kind === 'url' ? 0o600 : 0o644);
    return copyAll(root, select(root, { pattern: '*', ignore: '', excludes: [] }));
  });
}

function nameOfUrl(url: string): string {
  return posix.basename(posix.resolve('/', decodeURIComponent(new URL(url).pathname))) || '__unnamed__';
}

/** `/./` in the pattern marks the first of the parents that is kept. */
function copyWithParents(
  from: Parameters<typeof copyMatch>[0],
  match: Match,
  pattern: string,
  to: Destination,
  destination: string,
): void {
  const pivot = pattern.includes('/./') ? foldersTo(posix.resolve('/', pattern.slice(0, pattern.indexOf('/./')))) : [];
  const kept = (path: string): string => posix.join(destination, ...path.split('/').slice(pivot.length + 1));
  for (const parent of foldersTo(match.name).slice(pivot.length, -1)) {
    const stats = statIn(from.root, resolveIn(from.root, parent));
    if (stats === undefined || statIn(to.root, resolveIn(to.root, kept(parent))) !== undefined) continue;
    const { uid, gid, mode, mtimeMs } = stats;
    const folder = { ...match.entries[0]!, kind: 'folder', uid, gid, mode: mode & 0o7777, mtimeMs } as const;
    copyMatch(from, { name: parent, entries: [folder] }, to, kept(parent), true);
  }
  copyMatch(from, match, to, kept(match.name), true);
}
