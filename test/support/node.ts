import { isThorough } from './thorough.ts';

/**
 * The daemons of a test end before saved memory or most optimized code pays off, so these flags save a seventh of their
 * CPU time. Benchmarks, long tests, the demonstration and the installed packages run without them.
 */
const thrifty = [
  ...['--no-optimize-for-size', '--no-flush-bytecode', '--no-memory-reducer', '--single-threaded-gc'],
  // V8 has renamed the threshold from which it optimizes a function.
  process.versions.node.startsWith('20.') ? '--interrupt-budget=1500000' : '--no-opt',
];

/**
 * The words that start Node.js for a daemon of a test. Commands run without the flags: with any flag of V8, Node.js
 * cannot use the code cache of its own modules, which adds a third to the time of a short run.
 */
export const node: readonly string[] = [process.execPath, ...(process.env.VITEST && !isThorough ? thrifty : [])];

/** The environment of a program that downloads. vitest.config.ts hides the machine's own authorities from all others. */
export const downloadEnv: NodeJS.ProcessEnv = {
  ...process.env,
  NODE_EXTRA_CA_CERTS: process.env.STELLWERK_TEST_CA_CERTS ?? process.env.NODE_EXTRA_CA_CERTS,
};
