import { closeSync, fsyncSync, openSync, readFileSync, writeSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { Refusal } from '../base/refusal.ts';

// Files that stand beside the root of a build and without which it cannot be used.

/** Variables of the image that it stands on. */
export const imageVariablesFile = 'image-environ.json';
/** The layers that it was built of. */
export const rootLayersFile = 'layers.json';

/** On the disk when this returns: a machine that loses power does not leave it empty in a build that has its name. */
export function writeBuildFile(path: string, text: string): void {
  const fd = openSync(path, 'w', 0o644);
  try {
    writeSync(fd, text);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** Null: it is not there. Throws a Refusal that names a damaged one. */
export function readBuildFile(path: string): object | null {
  const value = read(path);
  if (value !== undefined) return value;
  const name = basename(dirname(path)).replace(/\.[0-9a-f]+$/, '');
  throw new Refusal('launcher', `${path} is damaged\nhint: vagga _build --force ${name}`);
}

/** The path of one that is damaged. */
export function damagedBuildFile(build: string): string | null {
  return (
    [imageVariablesFile, rootLayersFile].map((file) => join(build, file)).find((path) => read(path) === undefined) ??
    null
  );
}

/** Undefined: it is damaged. */
function read(path: string): object | null | undefined {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
