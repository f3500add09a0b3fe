// Finds the files that a source of COPY, or a bind mount, refers to.
import { readdirSync, readlinkSync, type Stats } from 'node:fs';
import { posix } from 'node:path';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';
import { type Ignore, readIgnore } from '../language/ignore.ts';
import { matchesName } from '../language/wildcard.ts';
import { hostPath, resolveIn, statIn } from './root-paths.ts';

export interface PathSelector {
  /** `FOLDER/./PATTERN` selects the folder with only the paths that match, as `COPY --parents` needs it. */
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

export function stampOf({ ino, size, mtimeMs, ctimeMs }: Stats): string {
  return `${ino} ${size} ${mtimeMs} ${ctimeMs}`;
}

/** Throws if a name without wildcards, or the target of a link, is missing. Devices, pipes and sockets are left out. */
export function select(root: string, { pattern, ignore, excludes }: PathSelector): readonly Match[] {
  const [start = '', kept = ''] = pattern.split('/./');
  const [path, only] = [posix.resolve('/', start), posix.resolve('/', kept).slice(1)];
  const ignored = readIgnore(ignore);
  const filters = [excludes, only === '' ? [] : ['*', `!/${only}`]].map((lines) =>
    readIgnore(lines.join('\n'), pattern),
  );
  const names = hasWildcard(path)
    ? expand(root, '/', path.slice(1).split('/')).filter((name) => !isIgnored(root, unfollowed(root, name), ignored))
    : [toBytes(path)];
  const check = (name: string, real: string): void => {
    const shown = fromBytes(name.slice(1));
    if (statIn(root, real) === undefined) throw new Error(`${shown} is not found`);
    if (isIgnored(root, real, ignored)) throw new Error(`${shown} is excluded by .dockerignore`);
  };
  return names.flatMap((name) => {
    const real = resolveIn(root, name);
    const wanted = hasWildcard(only) ? name : posix.join(name, toBytes(only));
    check(wanted, unfollowed(root, wanted));
    check(name, real);
    const entries = walk(root, real, '', ignored, filters);
    return entries.length === 0 ? [] : { name, entries };
  });
}

function hasWildcard(pattern: string): boolean {
  return /[*?[]/.test(pattern);
}

/** Follows all links but the last name. */
function unfollowed(root: string, path: string): string {
  return posix.join(resolveIn(root, posix.dirname(path)), posix.basename(path));
}

function isIgnored(root: string, path: string, ignored: Ignore): boolean {
  return ignored.isExcluded(fromBytes(path.slice(1))) && walk(root, path, '', ignored, []).length === 0;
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

/** `ignored` applies to paths from the root, and `filters` apply to paths from the match. */
function walk(
  root: string,
  path: string,
  below: string,
  ignored: Ignore,
  filters: readonly Ignore[],
): readonly Selected[] {
  const rules = [
    [ignored, fromBytes(path.slice(1))] as const,
    ...filters.map((filter) => [filter, fromBytes(below.slice(1))] as const),
  ];
  const against = rules.filter(([rule, name]) => name !== '' && rule.isExcluded(name));
  if (against.some(([rule, name]) => !rule.mayIncludeBelow(name))) return [];
  const stats = statIn(root, path);
  const kind = stats?.isFile() ? 'file' : stats?.isDirectory() ? 'folder' : stats?.isSymbolicLink() ? 'link' : null;
  if (stats === undefined || kind === null) return [];
  const content = (kind === 'folder' ? namesIn(root, path) : []).flatMap((name) =>
    walk(root, `${path === '/' ? '' : path}/${name}`, `${below}/${name}`, ignored, filters),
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
