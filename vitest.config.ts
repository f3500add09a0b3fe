import { readFileSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { shortHash } from './scripts/tests/source.mjs';
import { nativeTests, testFiles, tierOf } from './scripts/tests/tiers.mjs';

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

const env = {
  // Node.js needs time at each start to read further authorities. Programs that download get them from `downloadEnv`.
  NODE_EXTRA_CA_CERTS: '',
  STELLWERK_TEST_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? '',
  // A command without --to must not reach a cluster that the developer uses.
  STELLWERK_CLUSTERS_FILE: '/nonexistent/clusters.json',
  // The private networks of test/support/network.ts.
  STELLWERK_CLEAR_TEXT_HOSTS: '198.19.0.0/16,fd19::/16',
  // npm would write its cache and logs into the home folder.
  npm_config_cache: join(import.meta.dirname, 'build', 'test-npm-cache'),
};

// Vitest empties its cache after an installation of packages, although other starts of it are using the folder. And a user
// cannot replace the files of another.
const installed = shortHash(readFileSync(join(import.meta.dirname, 'node_modules/.package-lock.json')));
// Each start of Vitest would otherwise transform the same sources again.
const moduleCache = {
  // A test starts Vitest as a user who cannot write to the checkout.
  fsModuleCache: [0, statSync(import.meta.dirname).uid].includes(process.getuid?.() ?? 0),
  fsModuleCachePath: join(import.meta.dirname, 'build', `test-modules-${process.getuid?.()}-${installed}`),
};

type Project = TestProjectInlineConfiguration;

function project(name: string, include: string[], options: Project['test'] = {}): Project {
  const usual = {
    env,
    ...moduleCache,
    setupFiles: [properties, ...['cpu-time', 'current-file', 'free-buffers'].map((each) => `test/support/${each}.ts`)],
    // More files than cores, because tests also wait.
    maxWorkers: Math.min(12, availableParallelism() + 2),
    // The same limit as that of `until`. The default of one second would make each poll an assertion about speed.
    expect: { poll: { timeout: 60_000, interval: 20 } },
    testTimeout: 240_000,
    hookTimeout: 240_000,
  };
  return { plugins: [sourceText], test: { name, include, ...usual, ...options } };
}

/** Whether the file replaces modules or changes its process, which other files must therefore not share. */
function changesProcess(file: string): boolean {
  const ofVitest = /\bvi\.(mock|doMock|resetModules|setSystemTime|spyOn|stubEnv|stubGlobal|useFakeTimers)\(/;
  const ofProcess = /\bprocess\.(chdir\(|umask\(|on\(|once\(|(env\S+|exitCode) = )|delete process\.|setFlagsFromString/;
  const text = readFileSync(join(import.meta.dirname, file), 'utf8');
  // A scanner keeps up to a third of the descriptors until it is collected.
  return ofVitest.test(text) || ofProcess.test(text) || text.includes('createScanner(');
}

const files = testFiles().filter((file) => file !== nativeTests);
const units = files.filter((file) => tierOf(file).name === 'unit');
const shared = units.filter((file) => !changesProcess(file));

// scripts/test.mjs chooses the files, and the order of their tiers.
export default defineConfig({
  test: {
    ...moduleCache,
    projects: [
      // Unit tests share their processes, because loading the modules again takes a second or more for each file.
      project('shared', shared, { isolate: false }),
      project(
        'isolated',
        files.filter((file) => !shared.includes(file)),
      ),
    ],
  },
});
