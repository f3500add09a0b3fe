import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { packageRoot } from '../../../src/native/load.ts';
import { downloadEnv } from '../../support/node.ts';
import { follow, succeed } from '../../support/running.ts';

export const commits = {
  '0.2.0': '0227f94c5ca497cd66ba5120f80c797bdc9da7fd',
  '0.3.0': '9cd83f86e3532e75d221f973dae6c3ff889ec878',
  '0.4.0': 'd39eb701e289cc27ca66fc6e08e282f2b833e306',
} as const;

export type Released = keyof typeof commits;

/** After a release, add its commit above and name it here. */
export const lastRelease: Released = '0.4.0';

/** A built checkout that replaces the last release. */
function overrideOf(version: Released): string | null {
  return (version === lastRelease && process.env.STELLWERK_OTHER_BUILD) || null;
}

/** Why the released version is not available; null: it is. */
export function releasedObstacle(version: Released): string | null {
  if (overrideOf(version) !== null) return null;
  const obstacle = commitObstacle(version);
  return obstacle && `${obstacle}, or name a built checkout in STELLWERK_OTHER_BUILD`;
}

/** Why the release cannot be built from the history, as its package always is; null: it can. */
export function commitObstacle(version: Released): string | null {
  const commit = commits[version];
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: packageRoot() });
  if (status === 0) return null;
  return `git cannot find the released commit ${commit.slice(0, 7)}; run "git fetch --unshallow"`;
}

/** Returns the folder of the built release. Other test files wait for the first build, and reuse it. */
export async function buildReleased(version: Released): Promise<string> {
  const [commit, override] = [commits[version], overrideOf(version)];
  if (override !== null) {
    if (existsSync(join(override, 'dist/main.js'))) return resolve(override);
    throw new Error(`STELLWERK_OTHER_BUILD: ${override} has no dist/main.js; run "npm run build" there`);
  }
  return build(commit, [commit]);
}

/** Returns the Debian package of the release. Where the compilers do not fit Debian 12, it comes with the other packages. */
export async function buildReleasedPackage(version: Released): Promise<string> {
  const commit = commits[version];
  const name = `released/${commit}-${process.arch === 'x64' ? 'amd64' : process.arch}/stellwerk.deb`;
  const { STELLWERK_PACKAGES: given } = process.env;
  if (given !== undefined && existsSync(join(given, name))) return resolve(given, name);
  return join(await build(`${commit}-deb`, ['--deb', commit]), 'stellwerk.deb');
}

async function build(name: string, words: readonly string[]): Promise<string> {
  const folder = join(packageRoot(), 'build/released', name);
  const script = join(packageRoot(), 'scripts/build-released.mjs');
  const lock = join(packageRoot(), `build/released-${name}.lock`);
  await succeed(follow(spawn('flock', [lock, process.execPath, script, ...words, folder], { env: downloadEnv })));
  return folder;
}
