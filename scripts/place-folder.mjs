// Replaces the files of a folder by new ones, one after another, so that each file is complete at any time.
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from './run.mjs';

/**
 * Files with a hash in their names are new. Files such as index.html and main.js refer to them, so they are replaced
 * last.
 */
function hasHash(file) {
  return /-[A-Za-z0-9_-]{8}\./.test(file);
}

/** `keep`: files that belong to another build. */
export function placeFolder(from, to, { keep = [] } = {}) {
  const [source, target] = [join(root, from), join(root, to)];
  const made = filesOf(source).sort((a, b) => Number(hasHash(b)) - Number(hasHash(a)));
  for (const file of made) {
    mkdirSync(dirname(join(target, file)), { recursive: true });
    renameSync(join(source, file), join(target, file));
  }
  const stay = new Set(made);
  for (const file of filesOf(target)) {
    if (!stay.has(file) && !keep.some((name) => file === name || file.startsWith(`${name}/`)))
      rmSync(join(target, file));
  }
  rmSync(source, { recursive: true, force: true });
}

function filesOf(folder) {
  return existsSync(folder)
    ? readdirSync(folder, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => join(entry.parentPath, entry.name).slice(folder.length + 1))
    : [];
}
