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
  const stdout = readElf(file, '--version-info');
  const needs = stdout.slice(Math.max(0, stdout.indexOf('Version needs section')));
  const versions = [...needs.matchAll(/Name: (\w+)_([\d.]+)\b/g)].filter(([, name]) => name === family);
  return newest(versions.map(([, , version]) => version));
}

/**
 * The smallest alignment of the loaded segments. The file loads only where pages are not larger.
 * @param {string} file
 * @returns {{ isArm: boolean, bytes: number }}
 */
export function segmentAlignment(file) {
  const text = readElf(file, '--file-header', '--segments');
  const alignments = [...text.matchAll(/^ +LOAD .* (0x[0-9a-f]+)$/gm)].map(([, bytes]) => Number(bytes));
  return { isArm: /Machine: +AArch64/.test(text), bytes: Math.min(...alignments) };
}

/** @type {(file: string, ...options: string[]) => string} */
function readElf(file, ...options) {
  const { stdout, status, error } = spawnSync('readelf', [...options, '--wide', file], {
    encoding: 'utf8',
    maxBuffer: 64 * 2 ** 20,
    env: { ...process.env, LC_ALL: 'C' },
  });
  if (status !== 0) fail(`readelf cannot read ${file}: ${error?.message ?? `exit code ${status}`}`);
  return stdout;
}

export function newest(versions) {
  return versions
    .toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .findLast((version) => version !== undefined);
}
