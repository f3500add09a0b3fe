// Chooses between package files, the build of a checkout, and the download of a release.

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { newest } from '../../../base/versions.ts';
import { packageRoot } from '../../../native/load.ts';
import type { PackageOption } from '../package-option.ts';
import { findPackages, type Packages } from '../packages.ts';
import { print, type Say } from '../report.ts';
import { checkoutSource, isCheckout } from './checkout.ts';
import { readDownloaded } from './downloaded.ts';
import { releaseSource } from './release.ts';
import { chooseSite } from './release-site.ts';
import type { PackageSource } from './source.ts';

export interface Surroundings {
  /** The folder of this program. */
  readonly root: string;
  readonly cwd: string;
  readonly say: Say;
}

export async function chooseSource(
  options: PackageOption,
  { root, cwd, say }: Surroundings = { root: packageRoot(), cwd: process.cwd(), say: print },
): Promise<PackageSource> {
  if (options.package !== undefined) return fileSource(findPackages(options.package));
  // The bundle of a checkout may be older than its sources.
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string };
  const site = chooseSite(options, root);
  const built = join(realpathSync(root), 'dist-packages');
  const folders = [cwd, join(cwd, 'dist-packages'), built].filter(existsSync).map((folder) => realpathSync(folder));
  if (site?.isAskedFor) return releaseSource(site, { own: version, named: options.releaseVersion }, say);
  if (isCheckout(root)) {
    const found = findPackages(folders.filter((folder) => folder !== built));
    return filesBefore(checkoutSource(root, version, say), found, (path) => {
      say(
        `warning: using ${path}, which may differ from the sources of the checkout. To avoid that, move the file away.`,
      );
      return readFile(path);
    });
  }
  const found = findPackages(folders);
  if (site === null) return fileSource(found);
  const own = newest(found.files.map((file) => file.version)) ?? version;
  // Hosts that have that version get no package, so `read` would not warn.
  const other = own === version ? undefined : found.files.find((file) => file.version === own);
  if (other) say(`warning: ${other.path} selects version ${own}. To use ${version}, move the file away.`);
  return filesBefore(await releaseSource(site, { own }, say), found, (path) => readDownloaded(path, site.key, say));
}

function fileSource(found: Packages): PackageSource {
  return { list: () => found, read: ({ path }) => readFile(path) };
}

/** The user has not named these files and may have forgotten them, so `readFound` reports their use. */
function filesBefore(
  other: PackageSource,
  found: Packages,
  readFound: (path: string) => Promise<Buffer>,
): PackageSource {
  return {
    ...other,
    list(present) {
      const { files, places } = other.list(present);
      return { files: [...found.files, ...files], places: [...found.places, ...places] };
    },
    read: (file) => (found.files.includes(file) ? readFound(file.path) : other.read(file)),
  };
}
