// Prepares the npm package: one for all architectures that have a compiler here. Everything is compiled and bundled, so
// installing it needs neither a compiler nor other packages. `npm pack` runs this before it packs the files of package.json.
import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { buildAll } from './build.mjs';
import { buildNative } from './build-native.mjs';
import { lockCheckout } from './lock.mjs';
import { publishedManifest } from './npm-manifest.mjs';
import { architectures } from './package/architectures.mjs';
import { planPackages, reportOmitted } from './package/plan.mjs';
import { root, run } from './run.mjs';
import { makeUws, uwsTargets } from './uws.mjs';

/** Creates all files of the package at their places in the checkout. `cpus`: as in `process.arch`. */
async function preparePackage(cpus, { fetchesUws = true } = {}) {
  await buildAll();
  const lock = await lockCheckout();
  // An earlier build may have left programs that can no longer be updated.
  for (const { node } of Object.values(architectures).filter((each) => !cpus.includes(each.node)))
    rmSync(join(root, 'prebuilds', `linux-${node}`), { recursive: true, force: true });
  for (const arch of cpus) await buildNative({ arch, lock });
  if (fetchesUws) makeUws(uwsTargets.filter(({ arch }) => cpus.includes(arch)));
  lock.release();
  for (const arch of cpus) {
    const folder = join(root, 'prebuilds', `linux-${arch}`);
    for (const name of readdirSync(folder)) chmodSync(join(folder, name), /\.(node|so)$/.test(name) ? 0o644 : 0o755);
  }
}

/** Creates stellwerk-VERSION.tgz in a folder and returns its path. `finish` may change the unpacked package. */
export async function makeNpmPackage(folder, cpus, { fetchesUws = true, finish = () => {} } = {}) {
  await preparePackage(cpus, { fetchesUws });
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
  else {
    const plan = planPackages({ only: ['npm'] });
    await preparePackage(plan.compilable.map((name) => architectures[name].node));
    reportOmitted(plan);
  }
}
