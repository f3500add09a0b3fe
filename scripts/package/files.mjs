// Makes files of a package reproducible: the same time, mode and order on each machine.
import { createHash } from 'node:crypto';
import { chmodSync, lstatSync, lutimesSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** Sorted paths of everything below `folder`, relative to it. */
function entriesBelow(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .sort();
}

/** Removes the effects of the umask and of the build time. `seconds` is the time since the epoch. */
export function evenOut(folder, seconds) {
  for (const path of ['', ...entriesBelow(folder)]) {
    const full = join(folder, path);
    const entry = lstatSync(full);
    if (!entry.isSymbolicLink()) chmodSync(full, entry.isDirectory() || entry.mode & 0o100 ? 0o755 : 0o644);
    lutimesSync(full, seconds, seconds);
  }
}

/** In the format of md5sum(1) and sha256sum(1). */
export function checksums(folder, algorithm, only = () => true) {
  return entriesBelow(folder)
    .filter((path) => only(path) && lstatSync(join(folder, path)).isFile())
    .map((path) => `${fileDigest(join(folder, path), algorithm)}  ${path}\n`)
    .join('');
}

/** @type {(file: string, algorithm: string) => string} */
export function fileDigest(file, algorithm) {
  return createHash(algorithm).update(readFileSync(file)).digest('hex');
}
