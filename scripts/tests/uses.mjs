// Which files of the checkout a test uses.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../run.mjs';

/** A page, an example, a script, or code that a test starts as a program. */
const namedPath = /\b(?:(?:docs|examples|scripts)\/[\w./-]+|test\/[\w./-]+\.ts|[A-Z]+\.md)/g;

/** @type {Map<string, { imports: string[], named: string[], text: string }>} */
const parsed = new Map();

/** @param {string} file */
function parse(file) {
  if (!parsed.has(file)) {
    const path = join(root, file);
    const text =
      /\.(tsx?|mjs)$/.test(file) && existsSync(path) && statSync(path).isFile() ? readFileSync(path, 'utf8') : '';
    const imports = [...text.matchAll(/(?:^(?:import|export) (?!type )[^;']*|\bimport\()'(\.[^']+)'/gm)];
    const named = file.startsWith('test/') ? [...text.matchAll(namedPath)] : [];
    parsed.set(file, {
      imports: imports.map(([, target]) => join(dirname(file), target)),
      named: named.map(([name]) => name),
      text,
    });
  }
  return parsed.get(file);
}

/**
 * @param {string} test
 * @returns {Set<string>} The test, all that it imports, and the files that its code names. A
 *   named path can be a folder.
 */
export function usedBy(test) {
  const used = new Set([test]);
  for (const file of used) for (const each of parse(file).imports) used.add(each);
  return new Set([...used, ...[...used].flatMap((file) => parse(file).named)]);
}

/** These give daemons the flags and the disk of an installation, which the tests of the packages have anyway. */
const sameTests = ['test/support/node.ts', 'test/support/scratch.ts', 'test/support/thorough.ts'];

/**
 * @param {string} test
 * @returns {boolean} Whether it has more seeds, sizes or distributions in `npm run test:long`.
 */
export function hasLongVariant(test) {
  const code = [...usedBy(test)].filter((file) => /^(bench\/)?test\//.test(file) && !sameTests.includes(file));
  return code.some((file) => /\/thorough\.ts'|from 'fast-check'|env\.STELLWERK_\w+_SEEDS/.test(parse(file).text));
}
