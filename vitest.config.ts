import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { integrationFiles, isolatedFiles } from './scripts/test-suites.mjs';
import { LongestFirst } from './test/support/longest-first.ts';

// As esbuild's text loader: a Lua file or a shell script is its text.
const sourceText = {
  name: 'source-text',
  transform: (code: string, id: string) =>
    /\.(?:lua|sh)$/.test(id) ? `export default ${JSON.stringify(code)}` : undefined,
};

// `npm run fuzz` sets the variable.
const properties = process.env.STELLWERK_FUZZ_MS
  ? 'test/support/longer-properties.ts'
  : 'test/support/seeded-properties.ts';

// More files than cores, because about half of a file's time is spent waiting. Many more would delay the heartbeats of
// the daemons that the tests start.
const maxWorkers = Math.min(12, Math.max(4, availableParallelism() + 2));

// The same limit as that of `until`. The default of one second would make each poll an assertion about speed.
const expect = { poll: { timeout: 60_000, interval: 20 } };

/** The programs that these files run judge a cluster by time limits, or the files themselves saturate the machine. */
const timed = ['cluster/soak', 'cluster/readers', 'sync/gossip'].map((name) => `test/system/${name}.test.ts`);
/** These wait for timers, and use a third of a processor or less. They fill the time that the files of `system` leave. */
const waiting = [
  ...['cluster/alerts', 'cluster/cantal-remote', 'cluster/container-logs', 'cluster/forget', 'cluster/problems'],
  ...['deploy/feedback', 'deploy/routing', 'deploy/updates', 'lithos/doors', 'network/firewalls'],
  ...['router/acme', 'router/acme-orders', 'router/upgrade', 'sync/disks'],
].map((name) => `test/system/${name}.test.ts`);
const demo = 'test/system/cli/quickstart.test.ts';
const guest = 'test/packages/guest.test.ts';
const vagga = 'test/system/vagga/*.test.ts';
const integration = integrationFiles();
const isolated = isolatedFiles();
// Node.js 20 needs 90 ms at each start to read further authorities. Programs that download get them from `downloadEnv`.
const testEnv = {
  NODE_EXTRA_CA_CERTS: '',
  STELLWERK_TEST_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? '',
  // A command without --to must not reach a cluster that the developer uses.
  STELLWERK_CLUSTERS_FILE: '/nonexistent/clusters.json',
};
const unit = {
  testTimeout: 90_000,
  env: {
    ...testEnv,
    // npm would write its cache and logs into the home folder.
    npm_config_cache: join(import.meta.dirname, 'build', 'test-npm-cache'),
  },
};

// Each project and each start of Vitest would otherwise transform the same sources again. Only in CI, because a run as root
// leaves files that another user cannot replace.
const experimental = {
  fsModuleCache: Boolean(process.env.CI),
  fsModuleCachePath: join(import.meta.dirname, 'build', 'test-modules'),
};

type Project = TestProjectInlineConfiguration;

function project(name: string, groupOrder: number, options: Project['test']): Project {
  const setupFiles = [properties, 'test/support/cpu-time.ts', 'test/support/current-file.ts'];
  // Only these files build large images in memory.
  if (name === 'system') setupFiles.push('test/support/free-buffers.ts');
  const limits = { maxWorkers, expect, testTimeout: 240_000, hookTimeout: 120_000 };
  return {
    plugins: [sourceText],
    test: { name, setupFiles, experimental, sequence: { groupOrder }, ...limits, ...options },
  };
}

/** Files share their processes, because loading the modules again takes a second or more for each. */
function sharing(name: string, groupOrder: number, options: Project['test'] & { readonly include: string[] }): Project {
  return project(name, groupOrder, { ...options, isolate: false, exclude: [...(options.exclude ?? []), ...isolated] });
}

/**
 * The projects run in the order of their numbers. Files have their own folders, users, ports, networks and cgroups, so they
 * run in parallel. scripts/test-suites.mjs assigns the projects to commands.
 */
export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    experimental,
    projects: [
      sharing('unit', 1, {
        ...unit,
        include: ['test/**/*.test.ts', 'bench/test/*.test.ts'],
        exclude: ['test/system/**', 'test/examples/**', 'test/packages/**', ...integration],
      }),
      project('unit-isolated', 1, { ...unit, include: isolated, exclude: integration }),
      project('demo', 2, { include: [demo], env: testEnv }),
      sharing('system', 3, {
        include: ['test/system/**/*.test.ts'],
        exclude: [vagga, demo, ...timed, ...waiting],
        // These files keep the processors busy. With more workers they only take longer, while idle daemons use CPU too.
        maxWorkers: maxWorkers - 1,
        hookTimeout: 240_000,
        env: testEnv,
      }),
      // A whole run has a second Vitest for it, beside `system`.
      sharing('system-waiting', 4, { include: waiting, maxWorkers: 1, hookTimeout: 240_000, env: testEnv }),
      // Not together with `system`: these agents would scan all processes of its clusters, and report its OOM kills.
      sharing('integration', 5, { include: integration, testTimeout: 90_000, env: testEnv }),
      project('integration-isolated', 5, {
        include: integration.filter((file) => isolated.includes(file)),
        testTimeout: 90_000,
        env: testEnv,
      }),
      sharing('vagga', 5, { include: [vagga] }),
      project('system-timed', 6, { include: timed, maxWorkers: 1, env: testEnv }),
      project('packages', 7, {
        include: ['test/packages/**/*.test.ts'],
        exclude: [guest],
        globalSetup: 'test/packages/build-packages.ts',
        // Each of the long files boots three hosts. A fourth such file doubles the time of all, through idle daemons.
        maxWorkers: maxWorkers - 1,
        testTimeout: 120_000,
      }),
      // The emulator needs two processors to itself, or its agent misses the heartbeats of the cluster.
      project('guest', 8, { include: [guest], globalSetup: 'test/packages/build-packages.ts' }),
      project('examples', 9, { include: ['test/examples/**/*.test.ts'], maxWorkers: 1 }),
    ],
  },
});
