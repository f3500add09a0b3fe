import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { packageRoot } from '../../src/native/load.ts';
import { follow, succeed } from '../support/running.ts';

/** Version 0.2.0. After a release, put its commit here. */
const commit = '0227f94c5ca497cd66ba5120f80c797bdc9da7fd';
/** A built checkout that replaces the commit. */
const override = process.env.STELLWERK_OTHER_BUILD || null;

/** Why the released version is not available; null: it is. */
export function releasedObstacle(): string | null {
  if (override !== null) return null;
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: packageRoot() });
  if (status === 0) return null;
  return `git cannot find the released commit ${commit.slice(0, 7)}; run "git fetch --unshallow", or name a built checkout in STELLWERK_OTHER_BUILD`;
}

/** Returns the folder of the built release. The first build takes about a minute of CPU time, and later runs reuse it. */
export async function buildReleased(): Promise<string> {
  if (override !== null) {
    if (existsSync(join(override, 'dist/main.js'))) return resolve(override);
    throw new Error(`STELLWERK_OTHER_BUILD: ${override} has no dist/main.js; run "npm run build" there`);
  }
  const folder = join(packageRoot(), 'build/released', commit);
  const script = join(packageRoot(), 'scripts/build-released.mjs');
  await succeed(follow(spawn(process.execPath, [script, commit, folder])));
  return folder;
}
