// The view of a project folder on which the starters decide.
import { readdirSync, statSync } from 'node:fs';
import { join, posix, resolve, sep } from 'node:path';
import { groupBy } from '../../../base/group-by.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { ManifestError } from '../failure.ts';

/** Paths are relative to the project. */
export interface Files {
  /** Whether a file or folder exists. */
  has(path: string): boolean;
  /** Empty if the path is not a file. Lines end with LF. */
  text(path: string): string;
  /** Sorted names. Empty if the path is not a folder. */
  list(path: string): readonly string[];
  /** The names in the absolute path of the project. With them, paths may begin with `..`. */
  readonly place?: readonly string[];
}

/** What cannot be read counts as empty here. A build or a copy that needs it reports it. */
export function filesIn(folder: string): Files {
  const tried = <T>(path: string, read: (path: string) => T): T | undefined => {
    try {
      return read(join(folder, path));
    } catch {
      return undefined;
    }
  };
  const stat = (path: string) => tried(path, (each) => statSync(each, { throwIfNoEntry: false }));
  return {
    has: (path) => stat(path) !== undefined,
    text: (path) => (stat(path)?.isFile() ? (tried(path, readTextFile) ?? '').replace(/\r\n?/g, '\n') : ''),
    list: (path) => (stat(path)?.isDirectory() ? (tried(path, (each) => readdirSync(each).sort()) ?? []) : []),
    place: resolve(folder).split(sep).filter(Boolean),
  };
}

/** The view of a list of files. Folders need not be in it. */
export function listedFiles(paths: readonly string[], text: Files['text']): Files {
  const normal = (path: string): string => posix.resolve('/', path);
  const all = new Set<string>();
  for (const path of paths) for (let at = normal(path); at !== '/' && !all.has(at); at = posix.dirname(at)) all.add(at);
  const children = groupBy([...all], posix.dirname);
  return {
    has: (path) => all.has(normal(path)),
    text,
    list: (path) => (children.get(normal(path)) ?? []).map((each) => posix.basename(each)).sort(),
  };
}

/** The view from another folder, which may lie above the project. */
export function below(files: Files, folder: string): Files {
  const at = (path: string): string => posix.join(folder, path);
  const place =
    files.place &&
    posix
      .resolve('/', ...files.place, folder)
      .split('/')
      .filter(Boolean);
  return {
    has: (path) => files.has(at(path)),
    text: (path) => files.text(at(path)),
    list: (path) => files.list(at(path)),
    ...(place && { place }),
  };
}

/** A folder above the project, which may be the root of its workspace. */
export interface WorkspaceRoot {
  /** Its path from the project, such as `../..`. This is the `context` of a recipe. */
  readonly context: string;
  /** The path of the project from there, such as `apps/api`. */
  readonly member: string;
  readonly files: Files;
}

/** The folders above the project up to the top of its repository, the nearest first. */
export function workspaceRoots(files: Files): readonly WorkspaceRoot[] {
  const { place = [] } = files;
  const roots: WorkspaceRoot[] = [];
  for (let depth = 1; depth <= place.length && !(roots.at(-1)?.files ?? files).has('.git'); depth++) {
    const context = Array(depth).fill('..').join('/');
    roots.push({ context, member: place.slice(-depth).join('/'), files: below(files, context) });
  }
  return roots;
}

export function existing(files: Files, paths: readonly string[]): readonly string[] {
  return paths.filter((path) => files.has(path));
}

/** Limits a search in a large project. */
const maxSources = 2_000;

/** The source files below a folder whose paths match, without packages and tests. The upper folders come first. */
export function sourcesIn(
  files: Files,
  folder: string,
  pattern: RegExp,
  skipped = /(?:^|\/)(?:\.[^/]*|vendor|node_modules|tests?)$/,
): readonly string[] {
  const found: string[] = [];
  const paths = files.list(folder).map((name) => posix.join(folder, name));
  for (let index = 0; index < Math.min(paths.length, 10 * maxSources) && found.length < maxSources; index++) {
    const path = paths[index] ?? '';
    if (skipped.test(path)) continue;
    paths.push(...files.list(path).map((name) => `${path}/${name}`));
    if (pattern.test(path)) found.push(path);
  }
  return found;
}

/** The matching lines of a file, each as `PATH:LINE`. */
export function placesOf(files: Files, path: string, pattern: RegExp): readonly string[] {
  return files
    .text(path)
    .split('\n')
    .flatMap((line, index) => (pattern.test(line) ? [`${path}:${index + 1}`] : []));
}

/** The text without the lines that begin with `#`. */
export function codeOf(files: Files, path: string): string {
  return files.text(path).replace(/^[ \t]*#.*\n?/gm, '');
}

/** A workspace has a manifest for each member. */
const maxParsed = 256;

/** Many rules and recipes read the same manifests. Callers share the result, so they must not change it. */
export function parsingOnce(parse: (text: string) => unknown): (text: string) => unknown {
  const known = new Map<string, unknown>();
  return (text) => {
    if (known.size > maxParsed) known.clear();
    if (!known.has(text)) known.set(text, parse(text));
    return known.get(text);
  };
}

export const parseJsonOnce = parsingOnce(JSON.parse);

/** An empty object if the file is missing. Throws a ManifestError. */
export function jsonOf<T extends object>(files: Files, path: string): Partial<T> {
  try {
    return { ...(parseJsonOnce(files.text(path) || '{}') as Partial<T>) };
  } catch (error) {
    throw new ManifestError(`${path} is not valid JSON: ${(error as Error).message}`);
  }
}
