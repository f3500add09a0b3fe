// A location with static files has the links ID.0, ID.1 and ID.2 to the folders that nginx tries in this order.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceLink } from '../../base/replace-file.ts';
import { resolveInView } from '../../config/view.ts';
import type { HostSettings } from '../model/host-settings.ts';
import type { RouterRole } from '../model/sites.ts';
import { inContainer, routerPath } from './layout.ts';
import type { Location } from './routing.ts';

type Files = RouterRole['files'][string][number];

const imagePattern = /^\w[\w.-]*$/;
/** The first link is set last, because nginx begins to serve when it exists. */
const linkNumbers = [2, 1, 0];

export interface MissingImage {
  readonly app: string;
  readonly folder: string;
  /** It has the files of the release that serves. */
  readonly isCurrent: boolean;
}

/** Returns the images that have not arrived. Until they do, the previous files are served. */
export function linkStaticFiles(
  settings: HostSettings,
  locations: readonly Location[],
  files: RouterRole['files'],
): readonly MissingImage[] {
  const folder = routerPath(settings, 'files');
  const missing: MissingImage[] = [];
  const ids = new Set<string>();
  for (const location of locations) {
    const { id, app, door } = location;
    if (door !== null || ids.has(id)) continue;
    ids.add(id);
    const given = files[app];
    const releases = (Array.isArray(given) ? given : []).filter(({ image }: Files) => imagePattern.test(image));
    const targets = releases.flatMap((release: Files, index) => {
      const root = join(settings.images, app, release.image);
      if (existsSync(root)) return [targetOf(root, location, release)];
      missing.push({ app, folder: root, isCurrent: index === 0 });
      return [];
    });
    if (targets.length === 0) continue;
    for (const number of linkNumbers)
      replaceLink(join(folder, `${id}.${number}`), targets[number] ?? inContainer.empty);
  }
  return missing;
}

/** Call this when nginx no longer has other locations. */
export function unlinkOthers(settings: HostSettings, locations: readonly Location[]): void {
  const folder = routerPath(settings, 'files');
  const used = new Set(
    locations.flatMap(({ id, door }) => (door === null ? linkNumbers.map((n) => `${id}.${n}`) : [])),
  );
  for (const name of readdirSync(folder)) if (!used.has(name)) rmSync(join(folder, name), { force: true });
}

/** Links on the way to the folder are resolved within the image. nginx refuses those below it. */
function targetOf(root: string, { app, prefix }: Location, release: Files): string {
  const folder = release.static?.[prefix || '/'];
  const found = typeof folder === 'string' ? resolveInView({ root, mounts: new Map() }, folder) : null;
  if (found?.kind !== 'found' || !found.stats.isDirectory()) return inContainer.empty;
  return join(inContainer.images, app, release.image, found.path);
}
