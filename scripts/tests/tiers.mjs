// The folder of a test decides its tier. The tier decides which commands run it, and beside which other tests.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.mjs';

/**
 * @typedef {object} Tier
 * @property {string} name Also its folder in test/. All other folders are the tier `unit`.
 * @property {boolean} [alone] Its files run one at a time.
 * @property {boolean} [isBroad] Each change of the product selects its files.
 */

/**
 * Tiers run one after the other, in this order. The agents of `integration` scan the whole machine, so they would report
 * the processes and OOM kills of `system`.
 * @type {readonly Tier[]}
 */
export const tiers = [
  { name: 'unit' },
  { name: 'demo', alone: true, isBroad: true },
  { name: 'system' },
  { name: 'integration' },
  { name: 'timed', alone: true },
  { name: 'core', isBroad: true },
  { name: 'packages' },
  { name: 'long', isBroad: true },
  { name: 'guest', alone: true, isBroad: true },
  { name: 'examples', alone: true },
];

/** Stands for the C++ tests wherever test files are listed. */
export const nativeTests = 'native';

/**
 * @param {string} file From the root of the checkout.
 * @returns {Tier}
 */
export function tierOf(file) {
  const folder = file === nativeTests ? 'core' : /^test\/([^/]+)\//.exec(file)?.[1];
  return tiers.find(({ name }) => name === folder) ?? tiers[0];
}

/**
 * @param {string} file
 * @returns {string}
 */
export function shortName(file) {
  return file.replace(/^test\/|\.test\.ts$/g, '');
}

/** @returns {string[]} */
export function testFiles() {
  const below = (/** @type {string} */ folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.test.ts') && !file.includes('node_modules/'))
      .map((file) => `${folder}/${file}`);
  return [...below('test'), ...below('bench/test'), nativeTests].sort();
}
