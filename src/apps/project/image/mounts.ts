// Copies files of the project into an image at the paths that `mounts` names.

import { existsSync, lstatSync, realpathSync } from 'node:fs';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';
import { errorText } from '../../../base/error-text.ts';
import { basename, dirname, join, withSlashes } from '../../../base/local-path.ts';
import { isBelow } from '../../../config/paths.ts';
import { leftAlone, trackedDigest, trackedListName, trackedListText } from '../../../lithos/volumes/tracked-list.ts';
import { isDataPath } from '../compose/convert/bound-paths.ts';
import { gitFiles } from '../git.ts';
import type { Declared } from '../manifest/manifest.ts';
import { ofImagePrefix } from '../manifest/values.ts';
import type { BuildContext } from '../sources/source.ts';
import { withGitModes } from './git-modes.ts';
import { readFolder } from './read-folder.ts';
import { type Items, Tree } from './tree.ts';

export function addMounts(context: BuildContext, { keys, pathOf }: Declared, tree: Tree): void {
  const { project, cache, buildOutput } = context;
  if (!keys.mounts) return;
  const image = new Tree([...tree.items]);
  const read = (source: string): Items => {
    if (source.startsWith(`${ofImagePrefix}/`)) return image.part(source.slice(ofImagePrefix.length));
    const built = buildOutput && join(buildOutput.folder, source);
    const real = withSlashes(realpathSync(built && existsSync(built) ? built : join(project.folder, source)));
    const memory = { cache, key: `mount ${real}` };
    const top = toBytes(`/${basename(real)}`);
    const withholds = (path: string): boolean =>
      project.compose?.withholds(real, fromBytes(path.slice(top.length))) === true;
    const wants = (path: string): boolean =>
      (path === top || path.startsWith(`${top}/`)) && !path.endsWith('/.git') && !withholds(path);
    const items = readFolder(dirname(real), { keepsTimes: false, wants, memory });
    if (items.length === 0) throw new Error('it is neither a file nor a folder');
    const below = (all: Items): Items => all.map(([path, item]) => [path.slice(top.length), item]);
    // The parent of a folder may be outside the repository.
    return items[0]?.[1].kind === 'folder'
      ? withGitModes(real, below(items))
      : below(withGitModes(dirname(real), items));
  };
  // A mount inside another one must come after it.
  for (const [point, source] of [...keys.mounts].sort(([a], [b]) => a.length - b.length)) {
    try {
      tree.replace(point, read(source));
      if (keys.trackedMounts?.includes(point)) addTrackedList(context, tree, point, source);
    } catch (error) {
      const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
      throw project.manifest.errorAt(
        pathOf(`mounts.${point}`),
        `${source}: ${isMissing ? 'not in the project' : errorText(error)}`,
      );
    }
  }
  // A volume inside a mount gets its first content from the image, as it would without the mount.
  for (const point of keys.volumes?.keys() ?? []) {
    const isHidden = !keys.mounts.has(point) && [...keys.mounts.keys()].some((other) => isBelow(point, other));
    if (!isHidden || image.find(point)?.kind !== 'folder') continue;
    if (![...keys.mounts.keys()].some((other) => isBelow(other, point))) tree.replace(point, image.part(point));
  }
}

/** Other files of the folder may be the data of local runs, so they only become the first content of the volume. */
function addTrackedList({ project }: BuildContext, tree: Tree, point: string, source: string): void {
  const tracked = new Set(gitFiles(join(project.folder, source), 'tracked'));
  // An empty list would remove all files, as in a copy of the project without its repository.
  if (tracked.size === 0) return;
  const list = [...tracked].flatMap((path) => {
    const place = `${point}/${fromBytes(path)}`;
    const isFile = tree.items.get(toBytes(tree.resolve(point) + place.slice(point.length)))?.kind === 'file';
    // A database may have its last writes in other files.
    const bytes = isFile && path !== trackedListName && !isDataPath(fromBytes(path)) ? tree.read(place) : null;
    return !isFile && isGone(join(project.folder, source, fromBytes(path)))
      ? []
      : [[path, bytes === null ? leftAlone : trackedDigest(bytes)] as const];
  });
  tree.write(`${point}/${trackedListName}`, trackedListText(new Map(list.sort())));
}

/** False also below a folder that a container has taken over. */
function isGone(path: string): boolean {
  try {
    lstatSync(path);
    return false;
  } catch (error) {
    return ['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
  }
}
