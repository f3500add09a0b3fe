// The packages of the checkout from which this program runs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { findPackages, type PackageFile, packagesOfVersion } from '../packages.ts';
import type { Say } from '../report.ts';
import type { PackageSource } from './source.ts';

const script = 'scripts/package/for-host.mjs';

export function isCheckout(root: string): boolean {
  return existsSync(join(root, script));
}

/** Files of other versions are left from other commits. They serve only a cluster that has that version. */
export function checkoutSource(root: string, version: string, say: Say): PackageSource {
  const folder = join(root, 'dist-packages');
  const own = packagesOfVersion(version, (name) => join(folder, name));
  const found = findPackages([folder].filter(existsSync)).files;
  return {
    builtVersion: version,
    list: (present) => ({ places: [folder], files: [...own, ...found.filter((file) => file.version === present)] }),
    async read(file) {
      if (file.version === version) await buildIfStale(root, file);
      else say(`Using ${file.path}, because the cluster has version ${file.version}.`);
      return readFile(file.path);
    },
  };
}

async function buildIfStale(root: string, { path, format, architecture }: PackageFile): Promise<void> {
  const words = [join(root, script), path, format, architecture];
  const [code] = await once(spawn(process.execPath, words, { stdio: ['ignore', 'inherit', 'inherit'] }), 'close');
  if (code !== 0)
    throw new Error(
      `${basename(path)} cannot be built in ${root}; the reason is above. Correct it, or name a package with --package`,
    );
}
