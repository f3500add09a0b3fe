// Fetches the pinned release of uWebSockets.js from its authors, and tests the HTTP server with it.
import { cpSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { backendTests } from '../../test/http/backend-tests.mjs';
import { ownArchitecture } from '../package/architectures.mjs';
import { bundledNode } from '../package/node.mjs';
import { installUpstreamUws, readUpstreamUws } from '../package/upstream-uws.mjs';
import { root, run } from '../run.mjs';
import { outputOf } from './output.mjs';

/** @typedef {{ repository: string, tag: string, commit: string }} Pin */

/** @type {Pin} */
export const uwsPin = JSON.parse(readFileSync(join(root, 'tools', 'uws', 'upstream.json'), 'utf8'));

/**
 * Asks for the tag and compares the commit: a tag can move, and GitHub also serves the commits of forks.
 * @type {(pin: Pin, folder: string) => string}
 */
export function fetchUws({ repository, tag, commit }, folder) {
  rmSync(folder, { recursive: true, force: true });
  try {
    outputOf('git', ['clone', '--quiet', '--depth=1', '--no-checkout', `--branch=${tag}`, repository, folder]);
  } catch (error) {
    throw new Error(
      `${error.message}\nA release takes uWebSockets.js from its authors. Build it where git reaches them`,
    );
  }
  const found = outputOf('git', ['-C', folder, 'rev-parse', 'HEAD']);
  if (found !== commit)
    throw new Error(
      `${tag} of ${repository} is the commit ${found}, but tools/uws/upstream.json pins ${commit}. Find out why before you change the pin`,
    );
  outputOf('git', ['-C', folder, 'reset', '--quiet', '--hard']);
  return folder;
}

/**
 * All other tests use the binary of the checkout. These run in a copy of it, with the Node.js of the packages.
 * @param {string} release
 */
export function testUws(release) {
  const copy = join(root, 'build', 'release', 'tested');
  rmSync(copy, { recursive: true, force: true });
  for (const name of [
    'package.json',
    'tsconfig.json',
    'vitest.config.ts',
    'prebuilds',
    'scripts',
    'src',
    'test',
    'bench/test',
  ])
    cpSync(join(root, name), join(copy, name), { recursive: true, verbatimSymlinks: true });
  for (const name of ['dist', 'node_modules']) symlinkSync(join(root, name), join(copy, name));
  const { folder, abi } = bundledNode(ownArchitecture());
  const targets = [{ arch: process.arch, abi }];
  installUpstreamUws(readUpstreamUws(release, targets), targets, copy);
  run(join(folder, 'node'), ['node_modules/vitest/vitest.mjs', 'run', ...backendTests], { cwd: copy });
  rmSync(copy, { recursive: true });
}
