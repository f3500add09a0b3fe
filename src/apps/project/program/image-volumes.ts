// The key `image-volumes`.
import { isBelow, normalPath } from '../../../config/paths.ts';
import type { Declared } from '../manifest/manifest.ts';
import { maxOf } from '../manifest/scaling-keys.ts';
import { nameFrom } from '../manifest/values.ts';
import type { Source } from '../sources/source.ts';

/** Images declare these to spare Docker's overlay, not to keep data. A volume would tie the process to a host. */
const scratch = ['/tmp', '/var/tmp', '/run', '/var/run', '/var/cache', '/var/log', '/dev', '/sys', '/proc'];

export function isScratch(path: string): boolean {
  return scratch.some((top) => isBelow(path, top));
}

/** Adds a volume for each `VOLUME` of the image at or above which nothing is mounted. */
export function withImageVolumes(declared: Declared, { data = [] }: Source): Declared {
  const { name, keys, pathOf } = declared;
  if (!keys.imageVolumes || maxOf(keys.instances) > 1 || keys.update?.order === 'start-first') return declared;
  const taken = [keys.volumes, keys.mounts, keys.tmpfs].flatMap((points) => [...(points?.keys() ?? [])]);
  const added = new Map(
    data
      .map(normalPath)
      .filter((path) => path !== '/' && !isScratch(path) && !taken.some((other) => isBelow(path, other)))
      .map((path) => [path, nameFrom(`${name}${path}`)]),
  );
  if (added.size === 0) return declared;
  const isAdded = (key: string): boolean =>
    added.has(key.replace(/^volumes\./, '')) || (key === 'volumes' && !keys.volumes);
  return {
    ...declared,
    keys: { ...keys, volumes: new Map([...(keys.volumes ?? []), ...added]) },
    pathOf: (key) => pathOf(isAdded(key) ? 'image-volumes' : key),
  };
}
