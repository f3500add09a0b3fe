// Reads the arguments of `cp`, and decides where a copy goes. The rules are those of `docker cp`.
import { posix } from 'node:path';
import { UsageError } from '../../../../client/exits.ts';

export interface CopyRequest {
  readonly direction: 'in' | 'out';
  /** What precedes the colon. Undefined: the app of the project folder. */
  readonly name: string | undefined;
  readonly remote: string;
  /** With slashes, also on Windows. */
  readonly local: string;
}

const remotePattern = /^((?:\w[\w-]*\/)?\w[\w-]*(?:\.\d+)?)?:(.*)$/s;

export function copyRequest(source: string, destination: string, isWindows: boolean): CopyRequest {
  const [from, to] = [source, destination].map((word) => {
    // Elsewhere, an app may have a name of one lower-case letter.
    const isDrive = (isWindows ? /^[a-z]:/i : /^(?:[A-Z]:[\\/]|[a-z]:\\)/).test(word);
    return isDrive ? null : remotePattern.exec(word);
  });
  if (from && to)
    throw new UsageError('both paths are in an instance; copy through this computer, or write ./ before a local path');
  const [, name, remote] = from ?? to ?? [];
  if (remote === undefined) throw new UsageError('one path must be in an instance, such as shop/web:/data/file');
  const local = from ? destination : source;
  if (local === '') throw new UsageError('the path on this computer is empty');
  if (local === '-')
    throw new UsageError('for standard input and output, use a program such as cat or tar with "stellwerk exec"');
  return {
    direction: from ? 'out' : 'in',
    name,
    remote: remote || '.',
    local: isWindows ? local.replaceAll('\\', '/') : local,
  };
}

/** What a path leads to. A link that leads to no folder counts as a file. */
export type Found =
  | { readonly kind: 'none' | 'file' }
  /** `real` is absolute, and has no links. */
  | { readonly kind: 'folder'; readonly real: string; readonly isLink: boolean };

/** What is at a path, at its parent, and at the name of the source in it. */
export type Surroundings = Readonly<Record<'self' | 'parent' | 'inside', Found>>;

export function pathsAround(path: string, name: string): Readonly<Record<keyof Surroundings, string>> {
  // The parent of C:/file is not C:, which is the working folder of that drive.
  const parent = posix.dirname(path).replace(/^[a-z]:$/i, '$&/');
  return { self: path, parent, inside: `${path}/${name}` };
}

/** The entry `name` of a real folder. Null: the folder itself. */
export interface Place {
  readonly folder: string;
  readonly name: string | null;
}

export function pathOf({ folder, name }: Place): string {
  return name === null ? folder : posix.join(folder, name);
}

/** The name that the source keeps in a folder. Null: the path stands for the content of a folder. */
export function nameOf(path: string): string | null {
  const name = posix.basename(path);
  return ['', '.', '..'].includes(name) || /^[a-z]:\/+$/i.test(path) ? null : name;
}

export function sourceOf(
  path: string,
  { self, parent }: Pick<Surroundings, 'self' | 'parent'>,
  followsLink: boolean,
): Place {
  if (self.kind === 'folder' && (followsLink || !self.isLink)) return { folder: self.real, name: null };
  if (self.kind === 'none' || parent.kind !== 'folder')
    throw new Error(`${path} does not exist${/[*?]/.test(path) ? '; patterns are not expanded' : ''}`);
  return { folder: parent.real, name: posix.basename(path) };
}

/** `name` is that of the source. */
export function targetOf(
  path: string,
  { self, parent, inside }: Surroundings,
  { name, isFolder }: { readonly name: string | null; readonly isFolder: boolean },
): Place {
  if (self.kind === 'folder') {
    if (name === null) return { folder: self.real, name };
    // A link there may be from an earlier copy, and the user has not named it.
    if (isFolder && inside.kind === 'folder' && !inside.isLink) return { folder: inside.real, name: null };
    return { folder: self.real, name };
  }
  if (self.kind === 'file' && isFolder) throw new Error(`${path} is a file, so a folder cannot take its place`);
  if (parent.kind !== 'folder') throw new Error(`there is no folder ${posix.dirname(path)}`);
  if (nameOf(path) === null || (!isFolder && path.endsWith('/'))) throw new Error(`there is no folder ${path}`);
  return { folder: parent.real, name: posix.basename(path) };
}
