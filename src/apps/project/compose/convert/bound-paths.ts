// Looks at what a bind mount refers to on this machine.
import { accessSync, constants, lstatSync, readdirSync, statSync } from 'node:fs';
import { fromBytes } from '../../../../base/byte-text.ts';
import { groupBy } from '../../../../base/group-by.ts';
import { basename, join } from '../../../../base/local-path.ts';
import { isDatabaseFile, isServerFile } from '../../../model/data-names.ts';
import { gitFiles, ignoredPaths } from '../../git.ts';

export interface BoundPath {
  readonly kind: 'missing' | 'file' | 'empty' | 'folder';
  /** A database has written into the folder, or a container has taken it over. */
  readonly hasData: boolean;
  /** Git ignores all of its content. */
  readonly isIgnored: boolean;
}

/** These only keep an empty folder in git. */
const placeholder = /^(?:\.(?:git)?keep(?:me)?|\.gitignore|\.empty|\.placeholder|\.DS_Store|README(?:\.\w+)?)$/i;

/** Whether a program keeps its data in a file of this name. */
export function isDataFile(name: string): boolean {
  return isDatabaseFile(name) || /\.log$|^acme\.json$/.test(name);
}

/** Whether a relative path is such a file, or belongs to a database. A foreign journal would damage an SQLite file. */
export function isDataPath(path: string): boolean {
  return isDataFile(basename(path)) || isInDatabase(path.replace(/-(?:shm|journal)$/, ''));
}

export function isInDatabase(path: string): boolean {
  return path.split('/').some(isDatabaseFile);
}

function trackedIn(folder: string): readonly string[] {
  try {
    return gitFiles(folder, 'tracked').map(fromBytes);
  } catch {
    // A container may have taken the folder over.
    return [];
  }
}

export interface TrackedContent {
  /** Relative to the folder. Empty: a volume cannot follow it. */
  readonly paths: readonly string[];
  /** Why there are none, although git tracks more than placeholders. */
  readonly obstacle?: string;
}

export function trackedContent(folder: string): TrackedContent {
  const paths = trackedIn(folder);
  const ofServer = paths.find((path) => path.split('/').some(isServerFile));
  if (ofServer !== undefined) return { paths: [], obstacle: `git tracks the data of a server there (${ofServer})` };
  const content = paths.filter((path) => !placeholder.test(basename(path)));
  if (content.length === 0) return { paths: [] };
  return content.every(isInDatabase) ? { paths: [], obstacle: 'git tracks only databases there' } : { paths };
}

/** The entries of a folder that are not among `tracked` or above them, each with a leading slash. */
export function otherPaths(folder: string, tracked: readonly string[]): readonly string[] {
  const below = groupBy(tracked, (path) => path.split('/')[0] ?? '');
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const rest = below.get(entry.name)?.map((path) => path.slice(entry.name.length + 1));
    if (rest === undefined || (entry.isDirectory() && !isReadable(join(folder, entry.name)))) return `/${entry.name}`;
    return entry.isDirectory() ? otherPaths(join(folder, entry.name), rest).map((path) => `/${entry.name}${path}`) : [];
  });
}

function isReadable(folder: string): boolean {
  try {
    accessSync(folder, constants.R_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export function inspectPath(path: string): BoundPath {
  const plain = { hasData: false, isIgnored: false };
  try {
    if (!statSync(path).isDirectory()) return { ...plain, kind: 'file' };
    const names = readdirSync(path).filter((name) => !placeholder.test(name));
    if (names.length === 0) return { ...plain, kind: 'empty' };
    const ignored = ignoredPaths(path);
    const isIgnored = ignored.includes('') || names.every((name) => ignored.includes(`/${name}`));
    return { kind: 'folder', hasData: hasDatabase(path, names, 2), isIgnored };
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
    return isDenied ? { ...plain, kind: 'folder', hasData: true } : { ...plain, kind: 'missing' };
  }
}

/** PostgreSQL 18 keeps its files two levels below the mount point. */
function hasDatabase(folder: string, names: readonly string[], depth: number): boolean {
  if (names.some(isDatabaseFile)) return true;
  const [only, ...others] = names.map((name) => join(folder, name));
  if (only === undefined || others.length > 0 || depth === 0 || !lstatSync(only).isDirectory()) return false;
  return hasDatabase(only, readdirSync(only), depth - 1);
}
