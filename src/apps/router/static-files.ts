// A location with static files has the links ID.0, ID.1 and ID.2 to the folders that nginx tries in this order.
// From the last one, which belongs to the former release, it takes only assets.

import { existsSync, lstatSync, readdirSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceLink } from '../../base/replace-file.ts';
import { resolveInView } from '../../config/view.ts';
import type { HostSettings } from '../model/host-settings.ts';
import type { RouterRole, ServedFiles } from '../model/sites.ts';
import { inContainer, routerPath } from './layout.ts';
import type { Location } from './routing.ts';

const imagePattern = /^\w[\w.-]*$/;
/** The first link is set last, because nginx begins to serve when it exists. */
const linkNumbers = [2, 1, 0];

export interface MissingImage {
  readonly app: string;
  readonly image: string;
  readonly folder: string;
  /** It has the files of the release that serves. */
  readonly isCurrent: boolean;
}

export interface LinkedFolder {
  readonly app: string;
  readonly image: string;
  /** The key of `static`. */
  readonly path: string;
  /** On the host. */
  readonly folder: string;
  /** Of its location. The folders of a location are listed in the order in which nginx tries them. */
  readonly id: string;
  /** The user has agreed to publish its private files. */
  readonly isConfirmed: boolean;
}

export interface FileGuard {
  /** Whether the router may begin to serve the files of an image. It asks again until that is so. */
  mayServe(app: string, id: string): boolean;
  isDamaged(app: string, id: string): boolean;
}

/**
 * `missing` has the images that have not arrived, or are not known to be sound. Until then, the previous files are served,
 * unless they were purged.
 */
export function linkStaticFiles(
  settings: HostSettings,
  locations: readonly Location[],
  files: RouterRole['files'],
  guard?: FileGuard,
): { readonly missing: readonly MissingImage[]; readonly linked: readonly LinkedFolder[] } {
  const folder = routerPath(settings, 'files');
  const missing: MissingImage[] = [];
  const linked: LinkedFolder[] = [];
  const ids = new Set<string>();
  for (const { id, app, door, prefix } of locations) {
    if (door !== null || ids.has(id)) continue;
    ids.add(id);
    const [given, path] = [files[app], prefix || '/'];
    const releases: readonly ServedFiles[] = Array.isArray(given)
      ? given.filter(({ image }) => imagePattern.test(image))
      : [];
    const first = linkOf(join(folder, `${id}.0`));
    const isUsable = (image: string, index: number): boolean => {
      // What serves already stays until its repair, which takes a moment. Older files would be no better.
      if (guard === undefined || `${first}/`.startsWith(`${join(inContainer.images, app, image)}/`)) return true;
      return index === 0 ? guard.mayServe(app, image) : !guard.isDamaged(app, image);
    };
    const targetsOf = (
      { image, static: folders, confirmedFolders }: ServedFiles,
      index: number,
    ): string | readonly string[] => {
      const root = join(settings.images, app, image);
      if (!existsSync(root) || !isUsable(image, index)) {
        missing.push({ app, image, folder: root, isCurrent: index === 0 });
        return [];
      }
      const inner = folderIn(root, folders?.[path]);
      if (inner === null) return inContainer.empty;
      const isConfirmed = Array.isArray(confirmedFolders) && confirmedFolders.includes(path);
      linked.push({ app, image, path, folder: join(root, inner), id, isConfirmed });
      return join(inContainer.images, app, image, inner);
    };
    const targets = releases.flatMap((each, index) => (each.former ? [] : targetsOf(each, index)));
    const [assets] = releases.flatMap((each, index) => (each.former ? targetsOf(each, index) : []));
    const all = [targets[0], targets[1], assets];
    for (const number of linkNumbers) {
      const link = join(folder, `${id}.${number}`);
      if (targets.length > 0) replaceLink(link, all[number] ?? inContainer.empty);
      else if (releases[0]?.purged) rmSync(link, { force: true });
    }
  }
  return { missing, linked };
}

/** Whether another call of `linkStaticFiles` may link the image. A damaged one has its folder throughout its repair. */
export function hasArrived({ app, image, folder }: MissingImage, guard?: FileGuard): boolean {
  return !guard?.isDamaged(app, image) && existsSync(folder);
}

function linkOf(path: string): string {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ? readlinkSync(path) : '';
}

/** Call this when nginx no longer has other locations. */
export function unlinkOthers(settings: HostSettings, locations: readonly Location[]): void {
  const folder = routerPath(settings, 'files');
  const used = new Set(
    locations.flatMap(({ id, door }) => (door === null ? linkNumbers.map((n) => `${id}.${n}`) : [])),
  );
  for (const name of readdirSync(folder)) if (!used.has(name)) rmSync(join(folder, name), { force: true });
  const marks = routerPath(settings, 'withheld');
  for (const id of existsSync(marks) ? readdirSync(marks) : [])
    if (!used.has(`${id}.0`)) rmSync(join(marks, id), { recursive: true });
}

/** Links on the way to the folder are resolved within the image. nginx refuses those below it. */
function folderIn(root: string, folder: unknown): string | null {
  const found = typeof folder === 'string' ? resolveInView({ root, mounts: new Map() }, folder) : null;
  return found?.kind === 'found' && found.stats.isDirectory() ? found.path : null;
}
