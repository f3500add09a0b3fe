// A location with static files has two links: ID.0 to the newest files, and ID.1 to those of the release before.
import { existsSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { resolveInView } from '../../config/view.ts';
import type { HostSettings } from '../host-settings.ts';
import type { RouterRole } from '../sites.ts';
import { inContainer, routerPath } from './layout.ts';
import type { Location } from './routing.ts';

type Files = RouterRole['files'][string][number];

const imagePattern = /^\w[\w.-]*$/;

/** Returns the folders of images that have not arrived. Until they do, the previous files are served. */
export function linkStaticFiles(
  settings: HostSettings,
  locations: readonly Location[],
  files: RouterRole['files'],
): readonly string[] {
  const folder = routerPath(settings, 'files');
  const missing = new Set<string>();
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
      if (index === 0) missing.add(root);
      return [];
    });
    const [newest, before = inContainer.empty] = targets;
    if (newest === undefined) continue;
    link(join(folder, `${id}.1`), before);
    link(join(folder, `${id}.0`), newest);
  }
  return [...missing];
}

/** Call this when nginx no longer has other locations. */
export function unlinkOthers(settings: HostSettings, locations: readonly Location[]): void {
  const folder = routerPath(settings, 'files');
  const used = new Set(locations.flatMap(({ id, door }) => (door === null ? [`${id}.0`, `${id}.1`] : [])));
  for (const name of readdirSync(folder)) if (!used.has(name)) rmSync(join(folder, name), { force: true });
}

/** Links on the way to the folder are resolved within the image. nginx refuses those below it. */
function targetOf(root: string, { app, prefix }: Location, release: Files): string {
  const folder = release.static?.[prefix || '/'];
  const found = typeof folder === 'string' ? resolveInView({ root, mounts: new Map() }, folder) : null;
  if (found?.kind !== 'found' || !found.stats.isDirectory()) return inContainer.empty;
  return join(inContainer.images, app, release.image, found.path);
}

function link(path: string, target: string): void {
  const temporary = `${path}.new`;
  rmSync(temporary, { force: true });
  symlinkSync(target, temporary);
  renameSync(temporary, path);
}
