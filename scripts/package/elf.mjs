// Finds out which library versions compiled files need.
import { spawnSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { fail } from '../run.mjs';

/** Paths of all ELF files below `folder`. */
export function elfFiles(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter(isElf)
    .sort();
}

function isElf(file) {
  const descriptor = openSync(file, 'r');
  const magic = Buffer.alloc(4);
  readSync(descriptor, magic);
  closeSync(descriptor);
  return magic.equals(Buffer.from('\x7fELF'));
}

/** The highest required version of a family of symbols, such as "2.34" for GLIBC; undefined: none. */
export function neededVersion(file, family) {
  const { stdout, status, error } = spawnSync('readelf', ['--version-info', '--wide', file], {
    encoding: 'utf8',
    maxBuffer: 64 * 2 ** 20,
  });
  if (status !== 0) fail(`readelf cannot read ${file}: ${error?.message ?? `exit code ${status}`}`);
  const needs = stdout.slice(Math.max(0, stdout.indexOf('Version needs section')));
  const versions = [...needs.matchAll(/Name: (\w+)_([\d.]+)\b/g)].filter(([, name]) => name === family);
  return newest(versions.map(([, , version]) => version));
}

export function newest(versions) {
  return versions
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .findLast((version) => version !== undefined);
}
