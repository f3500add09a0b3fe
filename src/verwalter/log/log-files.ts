import { readdir, readlink, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type OpenFile, openBelow } from '../../http/files/open-file.ts';
import { segmentPattern } from './indexed-log.ts';

export interface LogFile {
  /** Relative to the folder of the log. */
  readonly name: string;
  readonly bytes: number;
  readonly modifiedMs: number;
  /** `latest` points at this file. */
  readonly current: boolean;
}

/** Listings include only the newest files, to stay readable. */
const maxFiles = 1000;
/** Maximum search depth in another program's log folder. */
const maxDepth = 5;
const maxEntries = 20_000;

/** The files of one verwalter log, newest first. Returns null if the log does not exist. */
export async function logSegments(folder: string): Promise<readonly LogFile[] | null> {
  const names = await namesIn(folder);
  if (names === null) return null;
  const latest = await readlink(join(folder, 'latest')).catch(() => null);
  const files = await Promise.all(
    names.filter((name) => segmentPattern.test(name)).map(async (name) => fileOf(folder, name, name === latest)),
  );
  return present(files).sort((a, b) => (a.name < b.name ? 1 : -1));
}

/** Files in another program's folder, newest first. Skips symlinks, whose targets may be off limits. */
export async function externalFiles(folder: string): Promise<readonly LogFile[] | null> {
  const found: (LogFile | null)[] = [];
  let seen = 0;
  const walk = async (below: string, depth: number): Promise<boolean> => {
    const entries = await readdir(join(folder, below), { withFileTypes: true }).catch(() => null);
    for (const entry of entries ?? []) {
      seen += 1;
      if (seen > maxEntries) break;
      const name = below === '' ? entry.name : `${below}/${entry.name}`;
      if (entry.isFile()) found.push(await fileOf(folder, name, false));
      else if (entry.isDirectory() && depth < maxDepth) await walk(name, depth + 1);
    }
    return entries !== null;
  };
  if (!(await walk('', 1))) return null;
  return present(found)
    .sort((a, b) => b.modifiedMs - a.modifiedMs || (a.name < b.name ? -1 : 1))
    .slice(0, maxFiles);
}

/** Opens a verwalter log file by name or as `latest`. Returns null if it does not exist. */
export function openSegmentFile(folder: string, name: string): Promise<OpenFile | null> {
  return name === 'latest' || segmentPattern.test(name) ? openBelow(folder, name) : Promise.resolve(null);
}

/** Names of folders directly in `folder`. */
export async function foldersIn(folder: string): Promise<readonly string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(absentAs([]));
  return entries
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .sort();
}

function namesIn(folder: string): Promise<readonly string[] | null> {
  return readdir(folder).catch(absentAs(null));
}

function present(files: readonly (LogFile | null)[]): LogFile[] {
  return files.filter((file) => file !== null);
}

async function fileOf(folder: string, name: string, current: boolean): Promise<LogFile | null> {
  const found = await stat(join(folder, name)).catch(() => null);
  if (found === null || !found.isFile()) return null;
  return { name, bytes: found.size, modifiedMs: Math.floor(found.mtimeMs), current };
}

function absentAs<T>(value: T) {
  return (error: NodeJS.ErrnoException): T => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return value;
    throw error;
  };
}
