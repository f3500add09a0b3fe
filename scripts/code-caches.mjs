// Which bundles get a V8 code cache (src/native/program.ts).
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, runQuietly } from './run.mjs';
import { thriftyFlags } from './thrifty-flags.mjs';

/** @type {Record<string, { module: string, commands: string[], resident?: true }>} */
export const bundledCommands = JSON.parse(readFileSync(join(root, 'src/cli/program/bundles.json'), 'utf8'));

/**
 * @param {boolean} isResident
 * @returns {string[]}
 */
function bundles(isResident) {
  const chosen = Object.entries(bundledCommands).filter(([, { resident = false }]) => resident === isResident);
  return chosen.map(([name]) => `command-${name}`);
}

/**
 * Daemons get none, because a cache puts the bytecode of unused functions into their memory.
 * @param {{ folder?: string, node?: string }} [installed]
 * @returns {Promise<void>}
 */
export function cacheCommands({ folder = root, node = process.execPath } = {}) {
  return runQuietly(node, [join(folder, 'dist', 'write-caches.cjs'), ...bundles(false)]);
}

/**
 * V8 uses these caches only with the same flags, so daemons outside tests never load them.
 * @returns {Promise<void>}
 */
export function cacheDaemonsOfTests() {
  const names = ['agent', 'cantal-agent', ...bundles(true)];
  return runQuietly(process.execPath, [...thriftyFlags, join(root, 'dist', 'write-caches.cjs'), ...names]);
}
