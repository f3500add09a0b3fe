import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { packageRoot } from '../../../src/native/load.ts';
import { downloadEnv } from '../../support/node.ts';
import { follow, succeed } from '../../support/running.ts';

/** Only this release can run beside the checkout. Change both after a release. */
export const lastRelease = '0.5.0';
export const releasedCommit = 'a52e5a6a0be984d02377dbf17f821bf4a8897781';

/** A built checkout that replaces the last release. */
const override = process.env.STELLWERK_OTHER_BUILD || null;

/** Why the released version is not available; null: it is. */
export function releasedObstacle(): string | null {
  const obstacle = override === null ? commitObstacle() : null;
  return obstacle && `${obstacle}, or name a built checkout in STELLWERK_OTHER_BUILD`;
}

/** Why the release cannot be built from the history, as its package always is; null: it can. */
export function commitObstacle(): string | null {
  const { status } = spawnSync('git', ['cat-file', '-e', `${releasedCommit}^{commit}`], { cwd: packageRoot() });
  if (status === 0) return null;
  return `git cannot find the released commit ${releasedCommit.slice(0, 7)}; run "git fetch --unshallow"`;
}

/** Returns the folder of the built release. Other test files wait for the first build, and reuse it. */
export async function buildReleased(): Promise<string> {
  if (override === null) return build(releasedCommit, [releasedCommit]);
  if (existsSync(join(override, 'dist/main.js'))) return resolve(override);
  throw new Error(`STELLWERK_OTHER_BUILD: ${override} has no dist/main.js; run "npm run build" there`);
}

/** Returns the Debian package of the release. Where the compilers do not fit Debian 12, it comes with the other packages. */
export async function buildReleasedPackage(): Promise<string> {
  const name = `released/${releasedCommit}-${process.arch === 'x64' ? 'amd64' : process.arch}/stellwerk.deb`;
  const { STELLWERK_PACKAGES: given } = process.env;
  if (given !== undefined && existsSync(join(given, name))) return resolve(given, name);
  return join(await build(`${releasedCommit}-deb`, ['--deb', releasedCommit]), 'stellwerk.deb');
}

async function build(name: string, words: readonly string[]): Promise<string> {
  const folder = join(packageRoot(), 'build/released', name);
  const script = join(packageRoot(), 'scripts/build-released.mjs');
  const lock = join(packageRoot(), `build/released-${name}.lock`);
  await succeed(follow(spawn('flock', [lock, process.execPath, script, ...words, folder], { env: downloadEnv })));
  return folder;
}
