import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';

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

/**
 * The projects run in the order of `groupOrder`. Files of `unit` and `vagga` have their own folders, users and ports and
 * no narrow time limits, so they run in parallel. Files of `system` and `packages` run one at a time: they change the
 * machine (network interfaces, control groups, services) or measure times.
 */
export default defineConfig({
  test: {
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
          exclude: ['test/system/vagga-*.test.ts'],
          fileParallelism: false,
          sequence: { groupOrder: 1 },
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
          sequence: { groupOrder: 2 },
          testTimeout: 120_000,
          hookTimeout: 120_000,
        },
      },
      {
        test: {
          name: 'examples',
          include: ['test/examples/**/*.test.ts'],
          fileParallelism: false,
          sequence: { groupOrder: 3 },
          hookTimeout: 120_000,
        },
      },
    ],
  },
});
