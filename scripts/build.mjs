// Builds everything that a clone needs to run: npm packages, native parts, the bundle, the UI.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildClusterParts, buildNative } from './build-native.mjs';
import { bundleProgram, bundleTools } from './bundle.mjs';
import { cacheCommands } from './code-caches.mjs';
import { lockCheckout } from './lock.mjs';
import { installPackages } from './packages.mjs';
import { placeFolder } from './place-folder.mjs';
import { checkPrerequisites } from './prerequisites.mjs';
import { root, runQuietly } from './run.mjs';
import { importedFiles, makeIfStale } from './stale.mjs';
import { makeOwnUws } from './uws.mjs';
import { compileVagga } from './vagga-program.mjs';

const bundleInputs = [
  'src',
  'examples',
  'scripts/bundle.mjs',
  'scripts/code-caches.mjs',
  'scripts/on-demand.mjs',
  'scripts/vagga-program.mjs',
  'package-lock.json',
];

/** Builds what a cluster needs, without vagga and the connection to systemd. */
export async function buildCluster() {
  checkPrerequisites();
  const lock = await lockCheckout();
  await installPackages();
  await Promise.all([buildClusterParts({ lock }), buildBundle(), buildUi()]);
  await cacheCommands();
  lock.release();
}

export async function buildAll() {
  checkPrerequisites();
  const lock = await lockCheckout();
  await installPackages();
  // Not required, because node:http can serve HTTP too. So a first `npm start` does not wait for this download.
  makeOwnUws();
  await Promise.all([buildNative({ lock }), buildBundle(), buildUi()]);
  // Depends on the version of V8, because V8 refuses caches of other versions.
  await makeIfStale('compiled', {
    what: 'the code cache of vagga',
    inputs: ['dist/vagga.cjs', 'bin/vagga-node.cjs'],
    outputs: ['dist/vagga.cjs.cache'],
    version: process.versions.v8,
    make: () => compileVagga(),
  });
  await cacheCommands();
  lock.release();
}

function buildBundle() {
  return makeIfStale('bundle', {
    what: 'the program',
    inputs: [...bundleInputs, 'package.json'],
    outputs: [
      'dist/main.js',
      'dist/start.cjs',
      'dist/agent.cjs',
      'dist/libraries.txt',
      'dist/vagga.cjs',
      'dist/lua.wasm',
    ],
    async make() {
      await bundleProgram('build/staged/program');
      // V8 compares only the length of the source with that in the cache.
      rmSync(join(root, 'dist/vagga.cjs.cache'), { force: true });
      placeFolder('build/staged/program', 'dist', { keep: ['web'] });
    },
  });
}

function buildUi() {
  return makeIfStale('web', {
    what: 'the web UI',
    inputs: ['web', ...importedFiles('web/src'), 'package-lock.json', 'package.json'],
    outputs: ['dist/web/index.html'],
    async make() {
      const vite = join(root, 'node_modules/vite/bin/vite.js');
      const staged = join(root, 'build/staged/web');
      await runQuietly(process.execPath, [vite, 'build', 'web', '--logLevel', 'warn', '--outDir', staged]);
      placeFolder('build/staged/web', 'dist/web');
    },
  });
}

/** Builds the tools of the checkout in `build/tools`. The simulator needs nothing else. */
export async function buildTools() {
  const lock = await lockCheckout();
  await installPackages();
  await makeIfStale('tools', {
    what: 'the simulator, the soak run and the benches',
    inputs: [...bundleInputs, 'bench', 'test/support', 'test/soak', 'test/datacenters'],
    outputs: ['build/tools/bench.js', 'build/tools/sim.js', 'build/tools/soak.js', 'build/tools/soak-apps.js'],
    make: bundleTools,
  });
  lock.release();
}

if (process.argv[1] === import.meta.filename) await buildAll();
