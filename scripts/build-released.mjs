// node scripts/build-released.mjs COMMIT FOLDER: builds the daemons and commands of an earlier commit with that commit's
// own scripts, for the test of upgrades. Does nothing if the folder already has that build.
import { copyFileSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { fail, root, runQuietly, succeeds } from './run.mjs';
import { makeIfStale } from './stale.mjs';
import { uwsFile } from './uws.mjs';

const [commit, given] = process.argv.slice(2);
if (given === undefined) fail('usage: node scripts/build-released.mjs COMMIT FOLDER');
const folder = resolve(given);

// Halves the time of the compiler. The test does not depend on the speed of the addons.
process.env.CXXFLAGS = `${process.env.CXXFLAGS ?? ''} -O0`;

await makeIfStale(`released-${commit}`, {
  what: `the commit ${commit}`,
  inputs: ['scripts/build-released.mjs'],
  outputs: [relative(root, join(folder, 'dist/main.js'))],
  version: process.versions.modules,
  async make() {
    await unpack();
    await providePackages();
    const [{ buildClusterParts }, { bundleProgram }] = [await script('build-native.mjs'), await script('bundle.mjs')];
    await Promise.all([hasSameNativeSources() ? copyNativeParts() : buildClusterParts(), bundleProgram('dist')]);
    copyHttpBackend();
  },
});

function script(name) {
  return import(pathToFileURL(join(folder, 'scripts', name)).href);
}

async function unpack() {
  const archive = join(folder, 'source.tar');
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  // Without the tests, so that no test runner finds them.
  await runQuietly('git', ['archive', '--output', archive, commit, '--', '.', ':!test', ':!bench'], { cwd: root });
  await runQuietly('tar', ['-xf', archive, '-C', folder]);
  rmSync(archive);
}

/** Shares the node_modules of this checkout if it has each package in the version that the commit locks. */
async function providePackages() {
  const [theirs, ours] = [folder, root].map((each) => JSON.parse(text(each, 'package-lock.json')).packages);
  const isShared = ([path, { integrity }]) => path === '' || ours[path]?.integrity === integrity;
  if (Object.entries(theirs).every(isShared))
    symlinkSync(relative(folder, join(root, 'node_modules')), join(folder, 'node_modules'));
  else await (await script('packages.mjs')).installPackages();
}

/** Changes of the C++ tests do not count, because no part contains them. */
function hasSameNativeSources() {
  const sources = ['native', 'binding.gyp', 'bindings.gyp', 'scripts/batches.mjs'];
  const tests = [':!native/*/test/*', ':!native/*_test.cc'];
  return succeeds('git', ['-C', root, 'diff', '--quiet', commit, '--', ...sources, ...tests]);
}

function copyNativeParts() {
  const path = `prebuilds/linux-${process.arch}`;
  const filter = (/** @type {string} */ file) => !basename(file).startsWith('uws_');
  cpSync(join(root, path), join(folder, path), { recursive: true, filter });
}

/** Avoids a download of 90 MB. Without the binary, the agent uses node:http. */
function copyHttpBackend() {
  const file = uwsFile({ arch: process.arch, abi: process.versions.modules });
  const lists = ['src/http/backends/uws-binaries.json', 'src/http/uws-binaries.json'];
  const theirs = lists.find((list) => existsSync(join(folder, list)));
  if (existsSync(join(root, file)) && text(root, lists[0]) === text(folder, theirs))
    copyFileSync(join(root, file), join(folder, file));
}

function text(checkout, file) {
  return readFileSync(join(checkout, file), 'utf8');
}
