import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './test/support/longest-first.ts';

// As esbuild's text loader: a Lua file is its text.
const luaText = {
  name: 'lua-text',
  transform: (code: string, id: string) => (id.endsWith('.lua') ? `export default ${JSON.stringify(code)}` : undefined),
};

// `npm run fuzz` sets the variable.
const properties = process.env.STELLWERK_FUZZ_MS
  ? 'test/support/longer-properties.ts'
  : 'test/support/seeded-properties.ts';

// More files than cores, because about half of a file's time is spent waiting. Many more would delay the heartbeats of
// the daemons that the tests start.
const maxWorkers = Math.max(4, availableParallelism() + 2);

// The same limit as that of `until`. The default of one second would make each poll an assertion about speed.
const expect = { poll: { timeout: 60_000, interval: 20 } };

// These files keep the processors busy. With more workers they only take longer, while their idle daemons use CPU too.
const systemWorkers = Math.min(12, Math.max(2, availableParallelism()) + 1);

/** The programs that these files run judge a cluster by time limits, or the files themselves saturate the machine. */
const timed = ['quickstart', 'soak', 'readers', 'sync-gossip'].map((name) => `test/system/${name}.test.ts`);

/**
 * The projects run in the order of `groupOrder`. Files have their own folders, users, ports, networks and cgroups, so they
 * run in parallel. Only those of `system-timed` and `examples` run one at a time.
 */
export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        plugins: [luaText],
        test: {
          name: 'unit',
          setupFiles: [properties, 'test/support/cpu-time.ts'],
          include: ['test/**/*.test.ts', 'bench/test/*.test.ts'],
          exclude: ['test/system/**', 'test/examples/**', 'test/packages/**'],
          maxWorkers,
          expect,
          testTimeout: 90_000,
          hookTimeout: 120_000,
        },
      },
      {
        plugins: [luaText],
        test: {
          name: 'vagga',
          setupFiles: [properties, 'test/support/cpu-time.ts'],
          include: ['test/system/vagga-*.test.ts'],
          maxWorkers,
          testTimeout: 240_000,
          hookTimeout: 120_000,
        },
      },
      {
        plugins: [luaText],
        test: {
          name: 'system',
          setupFiles: [properties, 'test/support/cpu-time.ts'],
          include: ['test/system/**/*.test.ts'],
          exclude: ['test/system/vagga-*.test.ts', ...timed],
          maxWorkers: systemWorkers,
          sequence: { groupOrder: 1 },
          testTimeout: 240_000,
          hookTimeout: 240_000,
        },
      },
      {
        plugins: [luaText],
        test: {
          name: 'system-timed',
          setupFiles: [properties, 'test/support/cpu-time.ts'],
          include: timed,
          fileParallelism: false,
          sequence: { groupOrder: 2 },
          testTimeout: 240_000,
          hookTimeout: 120_000,
        },
      },
      {
        test: {
          name: 'packages',
          setupFiles: [properties, 'test/support/cpu-time.ts'],
          include: ['test/packages/**/*.test.ts'],
          globalSetup: 'test/packages/build-packages.ts',
          // Not together with `system`: its tests cause OOM kills, which the agent of every booted host would report.
          maxWorkers,
          sequence: { groupOrder: 3 },
          testTimeout: 120_000,
          hookTimeout: 120_000,
        },
      },
      {
        test: {
          name: 'examples',
          setupFiles: [properties, 'test/support/cpu-time.ts'],
          include: ['test/examples/**/*.test.ts'],
          fileParallelism: false,
          sequence: { groupOrder: 4 },
          hookTimeout: 120_000,
        },
      },
    ],
  },
});
