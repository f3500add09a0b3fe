// Prepares the npm package: one for x64 and arm64, with everything compiled and bundled, so that installing it needs
// neither a compiler nor other packages. `npm pack` runs this before it packs the files listed in package.json.
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { buildAll } from './build.mjs';
import { buildNative } from './build-native.mjs';
import { lockCheckout } from './lock.mjs';
import { publishedManifest } from './npm-manifest.mjs';
import { root, run } from './run.mjs';
import { makeUws, uwsTargets } from './uws.mjs';

const architectures = ['x64', 'arm64'];

/** Creates all files of the package at their places in the checkout. */
export async function preparePackage({ fetchesUws = true } = {}) {
  await buildAll();
  const lock = await lockCheckout();
  for (const arch of architectures) await buildNative({ arch, lock });
  if (fetchesUws) makeUws(uwsTargets.filter(({ arch }) => architectures.includes(arch)));
  lock.release();
  for (const arch of architectures) {
    const folder = join(root, 'prebuilds', `linux-${arch}`);
    for (const name of readdirSync(folder)) chmodSync(join(folder, name), /\.(node|so)$/.test(name) ? 0o644 : 0o755);
  }
}

/** Creates stellwerk-VERSION.tgz in a folder and returns its path. `finish` may change the unpacked package. */
export async function makeNpmPackage(folder, { fetchesUws = true, finish = () => {} } = {}) {
  await preparePackage({ fetchesUws });
  const staged = join(root, 'build', 'npm-package');
  rmSync(staged, { recursive: true, force: true });
  mkdirSync(staged, { recursive: true });
  mkdirSync(folder, { recursive: true });
  const { name, version } = describe(root);
  const file = `${name}-${version}.tgz`;
  run('npm', ['pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', staged], { quiet: true });
  run('tar', ['-xzf', file], { cwd: staged });
  const manifest = publishedManifest(describe(join(staged, 'package')));
  writeFileSync(join(staged, 'package', 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  finish(join(staged, 'package'));
  run('npm', ['pack', '--loglevel=error', '--pack-destination', resolve(folder)], {
    cwd: join(staged, 'package'),
    quiet: true,
  });
  rmSync(staged, { recursive: true, force: true });
  return join(resolve(folder), file);
}

function describe(folder) {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

if (process.argv[1] === import.meta.filename) {
  // `npm install git+…` builds the package on the machine that installs it.
  if (process.env.npm_lifecycle_event === 'prepare') await buildAll();
  else await preparePackage();
}
