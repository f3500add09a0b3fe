// Creates the npm package with the licences of the bundled packages.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeNpmPackage } from '../npm-package.mjs';
import { root } from '../run.mjs';
import { copyrightFile } from './licences.mjs';

/** Creates the package in the folder `out` and returns its path. */
export async function makeNpm(out) {
  const copyright = join(root, 'dist', 'COPYRIGHT');
  writeFileSync(copyright, copyrightFile());
  try {
    return await makeNpmPackage(out);
  } finally {
    rmSync(copyright);
  }
}
