// Finds the files that a source of COPY, or a bind mount, refers to.
import { readdirSync, readlinkSync, type Stats } from 'node:fs';
import { posix } from 'node:path';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';
import { readIgnore } from '../language/ignore.ts';
import { matchesName } from '../language/wildcard.ts';
import { hostPath, resolveIn, statIn } from './root-paths.ts';

export interface Wanted {
  readonly pattern: string;
  /** The text of `.dockerignore`. */
  readonly ignore: string;
  /** Relative to each match. */
  readonly excludes: readonly string[];
}

/** A name that matches the pattern, and what is below it. */
export interface Match {
  /** As the pattern names it, before links are followed. */
  readonly name: string;
  /** The first entry is the match itself. Folders come before their content. */
  readonly entries: readonly Selected[];
}

export interface Selected {
  readonly path: string;
  /** Empty for the match itself, and otherwise with a leading slash. */
  readonly below: string;
  readonly kind: 'file' | 'folder' | 'link';
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeMs: number;
  readonly size: number;
  /** Of a link. */
  readonly target: string;
  /** Equal for the names of a file that has several. */
  readonly inode: number | null;
  /** Changes whenever the file does. */
  readonly stamp: string;
}

type Ignore = ReturnType<typeof readIgnore>;

export function stampOf({ ino, size, mtimeMs, ctimeMs }: Stats): string {
  return `${ino} ${size} ${mtimeMs} ${ctimeMs}`;
}

/** Throws if a name without wildcards is missing. Devices, pipes and sockets are left out. */
export function select(root: string, { pattern, ignore, excludes }: Wanted): readonly Match[] {
  const [ignored, excluded] = [readIgnore(ignore), readIgnore(excludes.join('\n'))];
  const path = posix.resolve('/', pattern);
  const hasWildcard = /[*?[]/.test(path);
  const names = hasWildcard ? expand(root, '/', path.slice(1).split('/')) : [toBytes(path)];
  const matches = names.flatMap((name) => {
    const entries = walk(root, resolveIn(root, name), '', ignored, excluded);
    const isExcluded = entries[0]?.kind !== 'folder' && excluded.isExcluded(fromBytes(posix.basename(name)));
    return entries.length === 0 ? [] : [{ name, entries: isExcluded ? [] : entries }];
  });
  if (matches.length === 0 && !hasWildcard) {
    const exists = statIn(root, resolveIn(root, toBytes(path))) !== undefined;
    throw new Error(`${pattern} ${exists && ignore !== '' ? 'is excluded by .dockerignore' : 'is not found'}`);
  }
  return matches.filter(({ entries }) => entries.length > 0);
}

function expand(root: string, folder: string, [first, ...rest]: readonly string[]): readonly string[] {
  if (first === undefined) return [folder];
  const real = resolveIn(root, folder);
  if (!statIn(root, real)?.isDirectory()) return [];
  return namesIn(root, real)
    .filter((name) => matchesName(first, fromBytes(name)))
    .flatMap((name) => expand(root, posix.join(folder, name), rest));
}

function namesIn(root: string, folder: string): readonly string[] {
  return readdirSync(hostPath(root, folder), 'latin1').sort();
}

function walk(root: string, path: string, below: string, ignored: Ignore, excluded: Ignore): readonly Selected[] {
  const rules = [
    [ignored, fromBytes(path.slice(1))],
    [excluded, fromBytes(below.slice(1))],
  ] as const;
  const against = rules.filter(([rule, name]) => name !== '' && rule.isExcluded(name));
  if (against.some(([rule, name]) => !rule.mayIncludeBelow(name))) return [];
  const stats = statIn(root, path);
  const kind = stats?.isFile() ? 'file' : stats?.isDirectory() ? 'folder' : stats?.isSymbolicLink() ? 'link' : null;
  if (stats === undefined || kind === null) return [];
  const content = (kind === 'folder' ? namesIn(root, path) : []).flatMap((name) =>
    walk(root, `${path === '/' ? '' : path}/${name}`, `${below}/${name}`, ignored, excluded),
  );
  // An excluded folder remains if an exception selects something in it.
  if (against.length > 0 && content.length === 0) return [];
  const { uid, gid, mtimeMs, size, ino, nlink } = stats;
  const own: Selected = {
    ...{ path, below, kind, mode: stats.mode & 0o7777, uid, gid, mtimeMs, size, stamp: stampOf(stats) },
    target: kind === 'link' ? readlinkSync(hostPath(root, path), 'latin1') : '',
    inode: kind === 'file' && nlink > 1 ? ino : null,
  };
  return [own, ...content];
}
