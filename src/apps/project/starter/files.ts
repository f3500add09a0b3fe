// The view of a project folder on which the starters decide.
import { readdirSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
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
}

export function filesIn(folder: string): Files {
  const stat = (path: string) => {
    try {
      return statSync(join(folder, path));
    } catch {
      return undefined;
    }
  };
  return {
    has: (path) => stat(path) !== undefined,
    text: (path) => (stat(path)?.isFile() ? readTextFile(join(folder, path)).replace(/\r\n?/g, '\n') : ''),
    list: (path) => (stat(path)?.isDirectory() ? readdirSync(join(folder, path)).sort() : []),
  };
}

export function existing(files: Files, paths: readonly string[]): readonly string[] {
  return paths.filter((path) => files.has(path));
}

/** Limits a search in a large project. */
const maxSources = 2_000;

/** The source files below a folder whose paths match, without packages and tests. The upper folders come first. */
export function sourcesIn(files: Files, folder: string, pattern: RegExp): readonly string[] {
  const found: string[] = [];
  const paths = files.list(folder).map((name) => posix.join(folder, name));
  for (let index = 0; index < Math.min(paths.length, 10 * maxSources) && found.length < maxSources; index++) {
    const path = paths[index] ?? '';
    if (/(?:^|\/)(?:\.[^/]*|vendor|node_modules|tests?)$/.test(path)) continue;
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

/** An empty object if the file is missing. Throws a ManifestError. */
export function jsonOf<T extends object>(files: Files, path: string): Partial<T> {
  try {
    return { ...JSON.parse(files.text(path) || '{}') };
  } catch (error) {
    throw new ManifestError(`${path} is not valid JSON: ${(error as Error).message}`);
  }
}
