import { thriftyFlags } from '../../scripts/thrifty-flags.mjs';
import { isThorough } from './thorough.ts';

/**
 * The words that start Node.js for a daemon of a test. Commands run without the flags: with any flag of V8, Node.js
 * cannot use the code cache of its own modules, which adds a third to the time of a short run. Benchmarks, long tests,
 * the demonstration and the installed packages run without them too.
 */
export const node: readonly string[] = [process.execPath, ...(process.env.VITEST && !isThorough ? thriftyFlags : [])];

/** The environment of a program that downloads. vitest.config.ts hides the machine's own authorities from all others. */
export const downloadEnv: NodeJS.ProcessEnv = {
  ...process.env,
  NODE_EXTRA_CA_CERTS: process.env.STELLWERK_TEST_CA_CERTS ?? process.env.NODE_EXTRA_CA_CERTS,
};
