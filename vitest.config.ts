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

// Vitest itself would leave one core free, although many tests only wait.
const maxWorkers = Math.max(2, availableParallelism());

// Each file boots up to four hosts, which mostly wait for each other.
const packageWorkers = Math.min(8, 2 * maxWorkers);

// A file needs about 0.4 cores on average. With more workers, daemons miss their own time limits.
const systemWorkers = Math.min(12, 2 * maxWorkers + 1);

/** The programs that these files run judge a cluster by time limits, or the files themselves saturate the machine. */
const timed = ['quickstart', 'soak', 'readers'].map((name) => `test/system/${name}.test.ts`);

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
          setupFiles: properties,
          include: ['test/**/*.test.ts', 'bench/test/*.test.ts'],
          exclude: ['test/system/**', 'test/examples/**', 'test/packages/**'],
          maxWorkers,
          testTimeout: 90_000,
          hookTimeout: 120_000,
        },
      },
      {
        plugins: [luaText],
        test: {
          name: 'vagga',
          setupFiles: properties,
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
          include: ['test/packages/**/*.test.ts'],
          globalSetup: 'test/packages/build-packages.ts',
          maxWorkers: packageWorkers,
          sequence: { groupOrder: 3 },
          testTimeout: 120_000,
          hookTimeout: 120_000,
        },
      },
      {
        test: {
          name: 'examples',
          include: ['test/examples/**/*.test.ts'],
          fileParallelism: false,
          sequence: { groupOrder: 4 },
          hookTimeout: 120_000,
        },
      },
    ],
  },
});
