// Records from which sources a package was built. Its name tells only the version, which many commits share.
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root } from '../run.mjs';
import { digest } from '../stale.mjs';
import { fileDigest } from './files.mjs';

/** @typedef {{ sources: string, hasOwnUws: boolean }} Stamp */

const inputs = [
  ...['bin', 'docs', 'examples', 'keys', 'native', 'packaging', 'scripts', 'src', 'templates', 'web'],
  ...['binding.gyp', 'bindings.gyp', 'package.json', 'package-lock.json', 'tools/node/package-lock.json'],
  ...['CHANGELOG.md', 'LICENSE', 'README.md', 'SECURITY.md'],
];
const stamps = join(root, 'build', 'stamps', 'packaged');

/** @returns {string} */
export function sourcesDigest() {
  return digest(inputs, '');
}

/**
 * The name depends on the content, so a replaced or incomplete package has no stamp.
 * @type {(file: string, folder: string) => string}
 */
function stampFile(file, folder) {
  return join(folder, `${basename(file)}.${fileDigest(file, 'sha256')}`);
}

/** @type {(file: string, stamp: Stamp, folder?: string) => void} */
export function writeStamp(file, stamp, folder = stamps) {
  mkdirSync(folder, { recursive: true });
  writeFileSync(stampFile(file, folder), JSON.stringify(stamp));
}

/**
 * Lets `make` write a package into a folder, and moves it to `out` when it is complete and has its stamp. The rest of an
 * interrupted build would otherwise look like a package from elsewhere, which no build replaces.
 * @type {(out: string, make: (folder: string) => string, stamp: Stamp, folder?: string) => string}
 */
export function makeStamped(out, make, stamp, folder = stamps) {
  const incomplete = join(out, 'incomplete');
  mkdirSync(incomplete, { recursive: true });
  try {
    const made = make(incomplete);
    const file = join(out, basename(made));
    writeStamp(made, stamp, folder);
    renameSync(made, file);
    return file;
  } finally {
    rmSync(incomplete, { recursive: true });
  }
}

/**
 * Null: the file is missing, or this checkout has not built it.
 * @type {(file: string, folder?: string) => Stamp | null}
 */
export function readStamp(file, folder = stamps) {
  const stamp = existsSync(file) ? stampFile(file, folder) : null;
  return stamp !== null && existsSync(stamp) ? JSON.parse(readFileSync(stamp, 'utf8')) : null;
}
