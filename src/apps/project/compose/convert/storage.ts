// Converts everything that services mount.
import { basename } from 'node:path';
import { volumeNames } from '../../manifest/volume-use.ts';
import type { Overlay } from '../overlay.ts';
import { convertBinds } from './binds.ts';
import type { Conversion } from './conversion.ts';
import { lendersOf, type MountUse, mountUses } from './mount-uses.ts';
import { addSecretFile } from './secrets.ts';
import { addTmpfs, convertTmpfs, tmpfsOptions } from './tmpfs.ts';
import { convertVolume, Volumes } from './volumes.ts';

/** Returns the paths on this machine that the mount of a folder above them must leave out. */
export function convertStorage(
  { services }: Conversion,
  overlay: Overlay,
  folder: string,
  existing: readonly string[],
  meanings: ReadonlyMap<string, string>,
): readonly string[] {
  const volumes = new Volumes();
  const isGiven = (key: 'volumes' | 'mounts' | 'tmpfs', { service, target }: MountUse): boolean =>
    overlay.valueOf(service.process, key)?.has(target) === true;
  const hasOwnVolume = (use: MountUse): boolean => isGiven('volumes', use);
  const uses = services
    .flatMap((each) => mountUses(each))
    .filter((use) => !isGiven('mounts', use) && !isGiven('tmpfs', use));
  for (const use of uses) {
    const { service, mount, target, from } = use;
    if (isBind(use) || hasOwnVolume(use)) continue;
    if (mount.type === 'bind')
      addSecretFile(service, { source: basename(target), target, mode: '0555' }, Buffer.from(`${mount.content}`), from);
    else if (mount.type === 'volume') convertVolume(use, volumes, meanings);
    else if (mount.type === 'tmpfs') addTmpfs(service, target, tmpfsOptions(mount), from);
    else
      service.refuse(
        from,
        `mounts of the type ${mount.type} are not supported; use a volume, or copy the files in a Dockerfile`,
      );
  }
  for (const service of services) {
    convertTmpfs(service);
    service.set('image-volumes', true, [], 'Docker keeps each VOLUME of the image');
    const lenders = lendersOf(service).map(({ other, isReadOnly }) => other.process + (isReadOnly ? ':ro' : ''));
    if (lenders.length > 0) service.set('image-volumes-from', lenders, ['volumes_from']);
  }
  const binds = uses.filter(isBind);
  const given = services.flatMap(({ process }) => volumeNames(overlay.valueOf(process, 'volumes')));
  const unclaimed = existing.filter((name) => !volumes.has(name) && !given.includes(name));
  return convertBinds(binds, { folder, existing: unclaimed, volumes, overlay, hasOwnVolume });
}

/** A mount with its own content refers to no file of this machine. */
function isBind({ mount }: MountUse): boolean {
  return mount.type === 'bind' && mount.content === undefined;
}
