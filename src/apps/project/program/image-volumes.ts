// The keys `image-volumes` and `image-volumes-from`.
import { isBelow, normalPath } from '../../../config/paths.ts';
import { Tree } from '../image/tree.ts';
import type { Declared } from '../manifest/manifest.ts';
import { maxOf } from '../manifest/scaling-keys.ts';
import { nameFrom } from '../manifest/values.ts';
import { volumeUseOf, volumeUseText } from '../manifest/volume-use.ts';
import type { Source } from '../sources/source.ts';

/** Images declare these to spare Docker's overlay, not to keep data. A volume would tie the process to a host. */
const scratch = ['/tmp', '/var/tmp', '/run', '/var/run', '/var/cache', '/var/log', '/dev', '/sys', '/proc'];

export function isScratch(path: string): boolean {
  return scratch.some((top) => isBelow(path, top));
}

/** The volumes of other processes, by mount point. */
export type Borrowed = ReadonlyMap<string, string>;

/** Those that `image-volumes` adds to the processes in `image-volumes-from`, and those that these have borrowed. */
export async function borrowedVolumes(
  { name, keys }: Declared,
  processes: readonly Declared[],
  sourceOf: (process: Declared) => Promise<Source>,
): Promise<Borrowed> {
  const found = new Map<string, string>();
  const others = processes.filter((each) => each.name !== name);
  for (const entry of keys.imageVolumesFrom ?? []) {
    const { name: lender, readOnly } = volumeUseOf(entry);
    const other = others.find((each) => each.name === lender);
    if (other === undefined) continue;
    const { volumes } = withImageVolumes(
      other,
      await sourceOf(other),
      await borrowedVolumes(other, others, sourceOf),
    ).keys;
    for (const [path, use] of volumes ?? [])
      if (!other.keys.volumes?.has(path))
        found.set(path, volumeUseText({ ...volumeUseOf(use), ...(readOnly && { readOnly }) }));
  }
  return found;
}

/** Adds the borrowed volumes, and one for each other `VOLUME` of the image at or above which nothing is mounted. */
export function withImageVolumes(
  declared: Declared,
  { data = [], root }: Source,
  borrowed: Borrowed = new Map(),
): Declared {
  const { name, keys, pathOf, database } = declared;
  // An entry of `databases` has all its data in one volume, and a one-off keeps nothing.
  const isWanted = keys.imageVolumes ?? !(database || keys.once);
  const mayHaveVolumes = maxOf(keys.instances) <= 1 && keys.update?.order !== 'start-first';
  const taken = [keys.volumes, keys.mounts, keys.tmpfs].flatMap((points) => [...(points?.keys() ?? [])]);
  const shared = [...borrowed].filter(([path]) => !taken.includes(path));
  const wanted = (isWanted && mayHaveVolumes ? data : []).map(normalPath);
  // A second volume at the same place, named through a link, would hide the data of the first.
  const tree = new Tree(wanted.length > 0 && taken.length > 0 ? root : []);
  const isTaken = (path: string): boolean => taken.some((other) => isBelow(tree.resolve(path), tree.resolve(other)));
  const own = wanted
    .filter((path) => path !== '/' && !isScratch(path) && !borrowed.has(path) && !isTaken(path))
    .map((path) => [path, nameFrom(`${name}${path}`)] as const);
  const added = new Map([...(mayHaveVolumes ? shared : []), ...own]);
  if (added.size === 0) return declared;
  const isAdded = (key: string): boolean =>
    added.has(key.replace(/^volumes\./, '')) || (key === 'volumes' && !keys.volumes);
  return {
    ...declared,
    keys: { ...keys, volumes: new Map([...(keys.volumes ?? []), ...added]) },
    pathOf: (key) => pathOf(isAdded(key) ? 'image-volumes' : key),
  };
}
