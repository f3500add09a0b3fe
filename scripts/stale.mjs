// Decides whether outputs are older than their inputs. It compares contents, so that it works after a clone, a change
// of branch, a move of the checkout, and for touched files.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { root } from './run.mjs';

function* filesBelow(path) {
  if (!existsSync(path)) return;
  if (!statSync(path).isDirectory()) {
    yield path;
    return;
  }
  // vagga leaves whole systems in the examples, with links that lead out of them.
  for (const name of readdirSync(path).sort()) if (name !== '.vagga') yield* filesBelow(join(path, name));
}

/** The files outside a folder that its sources import at run time, directly or not. All paths are relative to the root. */
export function importedFiles(folder) {
  const own = new Set(filesBelow(join(root, folder)));
  const found = new Set(own);
  for (const file of found) {
    if (!/\.tsx?$/.test(file) || !existsSync(file)) continue;
    const imports = readFileSync(file, 'utf8').matchAll(/^(?:import|export) (?!type )[^;']*'(\.[^']+)';/gm);
    for (const [, path] of imports) found.add(join(dirname(file), path));
  }
  return [...found].flatMap((file) => (own.has(file) ? [] : [relative(root, file)])).sort();
}

export function digest(inputs, version) {
  const hash = createHash('sha256');
  hash.update(`${process.arch} ${version}\n`);
  for (const input of inputs) {
    for (const file of filesBelow(join(root, input)))
      hash.update(relative(root, file)).update('\0').update(readFileSync(file));
  }
  return hash.digest('hex');
}

/**
 * Calls `make` unless all outputs exist and were built from exactly these inputs and, if given, by this `version` of
 * the tool. Prints what it builds and how long it took.
 */
export async function makeIfStale(name, { what, inputs, outputs, version = '', make }) {
  const stamp = join(root, 'build', 'stamps', name);
  const current = digest(inputs, version);
  const fresh =
    outputs.every((output) => existsSync(join(root, output))) &&
    existsSync(stamp) &&
    readFileSync(stamp, 'utf8') === current;
  if (fresh) return false;
  const startedMs = performance.now();
  process.stdout.write(`stellwerk: making ${what} …\n`);
  // If the build is interrupted, the next one starts again.
  rmSync(stamp, { force: true });
  await make();
  mkdirSync(dirname(stamp), { recursive: true });
  writeFileSync(`${stamp}.new`, current);
  renameSync(`${stamp}.new`, stamp);
  process.stdout.write(`stellwerk: made ${what} in ${Math.round((performance.now() - startedMs) / 1000)} s\n`);
  return true;
}
