// Creates the npm package with the licences of the bundled packages.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeNpmPackage } from '../npm-package.mjs';
import { root } from '../run.mjs';
import { uwsTargets } from '../uws.mjs';
import { copyrightFile } from './licences.mjs';
import { installUpstreamUws } from './upstream-uws.mjs';

/**
 * Creates the package in the folder `out` and returns its path.
 * @param {string} out
 * @param {readonly string[]} cpus as in `process.arch`
 * @param {import('./upstream-uws.mjs').Release | undefined} uws
 * @param {(folder: string) => void} finish may change the unpacked package
 */
export async function makeNpm(out, cpus, uws, finish) {
  const copyright = join(root, 'dist', 'COPYRIGHT');
  writeFileSync(copyright, copyrightFile());
  try {
    return await makeNpmPackage(out, cpus, {
      fetchesUws: uws === undefined,
      finish(folder) {
        if (uws !== undefined) installUpstreamUws(uws, uwsTargets, folder);
        finish(folder);
      },
    });
  } finally {
    rmSync(copyright);
  }
}
