// Creates the npm package with the licences of the bundled packages.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeNpmPackage } from '../npm-package.mjs';
import { root } from '../run.mjs';
import { uwsTargets } from '../uws.mjs';
import { copyrightFile } from './licences.mjs';
import { checkPortability } from './portability.mjs';
import { installUpstreamUws } from './upstream-uws.mjs';

/** Creates the package in the folder `out` and returns its path. `uws`: the result of readUpstreamUws(), if any. */
export async function makeNpm(out, uws) {
  const copyright = join(root, 'dist', 'COPYRIGHT');
  writeFileSync(copyright, copyrightFile());
  try {
    return await makeNpmPackage(out, {
      fetchesUws: uws === undefined,
      finish(folder) {
        if (uws !== undefined) installUpstreamUws(uws, uwsTargets, folder);
        checkPortability(folder);
      },
    });
  } finally {
    rmSync(copyright);
  }
}
