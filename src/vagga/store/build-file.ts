import { closeSync, fsyncSync, openSync, readFileSync, writeSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { VaggaRefusal } from '../base/refusal.ts';

// Required metadata files next to the root of a build.

/** The variables of the base image. */
export const imageVariablesFile = 'image-environ.json';
/** The layers that the root was built from. */
export const rootLayersFile = 'layers.json';

/** Syncs the file to disk, so that a power failure cannot leave it empty in a committed build. */
export function writeBuildFile(path: string, text: string): void {
  const fd = openSync(path, 'w', 0o644);
  try {
    writeSync(fd, text);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** Returns null if the file is missing. Throws a VaggaRefusal with its name if it is damaged. */
export function readBuildFile(path: string): object | null {
  const value = read(path);
  if (value !== undefined) return value;
  const name = basename(dirname(path)).replace(/\.[0-9a-f]+$/, '');
  throw new VaggaRefusal('launcher', `${path} is damaged\nhint: vagga _build --force ${name}`);
}

/** The path of a damaged metadata file, or null. */
export function damagedBuildFile(build: string): string | null {
  return (
    [imageVariablesFile, rootLayersFile].map((file) => join(build, file)).find((path) => read(path) === undefined) ??
    null
  );
}

/** Returns undefined if the file is damaged. */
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
