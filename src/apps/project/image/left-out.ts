// Finds build output that the default selection of files omits.
import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';

/** Where common tools put their output. */
const usualOutputs = ['dist', 'build', 'out', '_site', '.next', '.output', 'public/build', 'public/assets'];

/**
 * Returns the paths that exist in `folder`, but are not among `known`, which are as in `Items`. It checks the usual
 * output folders of the project and of its packages, and the relative paths in `used`.
 */
export function outputLeftOut(folder: string, known: readonly string[], used: readonly string[]): readonly string[] {
  const present = new Set(['/']);
  for (const path of known) for (let at = path; !present.has(at); at = posix.dirname(at)) present.add(at);
  const packages = known.filter((path) => path.endsWith('/package.json') && !path.includes('/node_modules/'));
  const folders = ['/', ...packages.map((path) => fromBytes(posix.dirname(path)))];
  const usual = folders.flatMap((each) => usualOutputs.map((name) => posix.join(each, name).slice(1)));
  const missing = [...new Set([...usual, ...used])].filter(
    (path) => !present.has(toBytes(`/${path}`)) && existsSync(join(folder, path)),
  );
  return missing.filter((path) => !missing.some((other) => path.startsWith(`${other}/`)));
}
