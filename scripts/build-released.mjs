// node scripts/build-released.mjs [--deb [--arch ARCH]] COMMIT FOLDER: builds an earlier commit with that commit's own scripts, for the
// tests of upgrades. The folder gets a checkout with the daemons and commands, or with --deb only `stellwerk.deb`.
// Does nothing if the folder already has that build.
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { ownLibraries } from './build-native.mjs';
import { ownArchitecture } from './package/architectures.mjs';
import { bundledNodeVersion } from './package/node.mjs';
import { fail, root, runQuietly, succeeds } from './run.mjs';
import { makeIfStale } from './stale.mjs';
import { uwsFile } from './uws.mjs';

const { values, positionals } = parseArgs({
  options: { deb: { type: 'boolean' }, arch: { type: 'string', default: ownArchitecture() } },
  allowPositionals: true,
});
const [commit, given] = positionals;
if (given === undefined) fail('usage: node scripts/build-released.mjs [--deb [--arch ARCH]] COMMIT FOLDER');
/** The sources of a package are outside the given folder, so that a cache of it stays small after a failed build too. */
const folder = values.deb ? join(root, 'build/package', `released-${commit}`) : resolve(given);
const prebuilds = `prebuilds/linux-${process.arch}`;
const inputs = ['scripts/build-released.mjs'];

// The release knew an earlier compiler, whose headers included more and whose library the hosts have.
process.env.CXXFLAGS = `${process.env.CXXFLAGS ?? ''} -include unistd.h -Wno-error`;
process.env.LDFLAGS = `${process.env.LDFLAGS ?? ''} ${ownLibraries}`;

if (values.deb) {
  const file = resolve(given, 'stellwerk.deb');
  await makeIfStale(`released-${commit}-deb`, {
    what: `the Debian package of the commit ${commit}`,
    inputs,
    outputs: [relative(root, file)],
    make: () => buildPackage(file),
  });
} else {
  await makeIfStale(`released-${commit}`, {
    what: `the commit ${commit}`,
    inputs,
    outputs: [relative(root, join(folder, 'dist/main.js'))],
    version: process.versions.modules,
    make: buildCheckout,
  });
}

/** @returns {Promise<void>} */
async function buildCheckout() {
  // Halves the time of the compiler. The test does not depend on the speed of the addons.
  process.env.CXXFLAGS = `${process.env.CXXFLAGS} -O0`;
  await unpack();
  await providePackages();
  const [{ buildClusterParts }, { bundleProgram }] = [await script('build-native.mjs'), await script('bundle.mjs')];
  await Promise.all([hasSameNativeSources() ? copyNativeParts() : buildClusterParts(), bundleProgram('dist')]);
  copyHttpBackend();
}

/**
 * @type {(file: string) => Promise<void>}
 */
async function buildPackage(file) {
  await unpack();
  await providePackages();
  lendBuildResults();
  const out = join(folder, 'dist-packages');
  // The folder is no repository, so git would answer with the last commit of this checkout.
  const seconds = execFileSync('git', ['log', '-1', '--format=%ct', commit], { cwd: root, encoding: 'utf8' }).trim();
  const words = ['scripts/package/main.mjs', '--only', 'deb', '--arch', values.arch, '--fast', '--out', out];
  await runQuietly(process.execPath, words, { cwd: folder, env: { ...process.env, SOURCE_DATE_EPOCH: seconds } });
  mkdirSync(dirname(file), { recursive: true });
  copyFileSync(
    join(out, readdirSync(out).find((name) => name.endsWith('.deb')) ?? fail(`${out} has no package`)),
    file,
  );
  rmSync(folder, { recursive: true });
}

/**
 * Offers the native parts and the downloads of this checkout. The commit's scripts compare the stamps with their own
 * sources and the binaries with their own hashes, and make again whatever differs.
 * @returns {void}
 */
function lendBuildResults() {
  const stamps = ['cluster', 'vagga', 'ffi'].map((group) => `build/stamps/${group}-${process.arch}`);
  const nodeLock = 'tools/node/package-lock.json';
  const node = `build/package/node-${bundledNodeVersion()}-${ownArchitecture()}`;
  for (const path of [prebuilds, ...stamps, ...(text(root, nodeLock) === text(folder, nodeLock) ? [node] : [])])
    if (existsSync(join(root, path))) cpSync(join(root, path), join(folder, path), { recursive: true });
}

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
  if (!Object.entries(theirs).every(isShared)) return (await script('packages.mjs')).installPackages();
  // With this stamp, the commit's scripts do not install the packages again.
  await (await script('stale.mjs')).makeIfStale('packages', {
    what: 'links to node_modules',
    inputs: ['package-lock.json'],
    outputs: ['node_modules'],
    make: linkPackages,
  });
}

/** @returns {Promise<void>} */
async function linkPackages() {
  const [ours, theirs] = [root, folder].map((each) => join(each, 'node_modules'));
  // A package finds the licences of its libraries by their real paths in the bundle, so it needs hard links.
  if (values.deb) await runQuietly('cp', ['--archive', '--link', ours, theirs]);
  else symlinkSync(relative(folder, ours), theirs);
}

/** Changes of the C++ tests do not count, because no part contains them. */
function hasSameNativeSources() {
  const sources = ['native', 'binding.gyp', 'bindings.gyp', 'scripts/batches.mjs'];
  const tests = [':!native/*/test/*', ':!native/*_test.cc'];
  return succeeds('git', ['-C', root, 'diff', '--quiet', commit, '--', ...sources, ...tests]);
}

function copyNativeParts() {
  const filter = (/** @type {string} */ file) => !basename(file).startsWith('uws_');
  cpSync(join(root, prebuilds), join(folder, prebuilds), { recursive: true, filter });
}

/** Avoids a download of 90 MB. Without the binary, the agent uses node:http. */
function copyHttpBackend() {
  const file = uwsFile({ arch: process.arch, abi: process.versions.modules });
  const list = 'src/http/backends/uws-binaries.json';
  if (existsSync(join(root, file)) && text(root, list) === text(folder, list))
    copyFileSync(join(root, file), join(folder, file));
}

function text(checkout, file) {
  return readFileSync(join(checkout, file), 'utf8');
}
