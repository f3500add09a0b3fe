// Converts everything that services mount.
import { basename } from 'node:path';
import { isBelow } from '../../../../config/paths.ts';
import { nameFrom } from '../../manifest/values.ts';
import { volumeNames } from '../../manifest/volume-use.ts';
import type { Overlay } from '../overlay.ts';
import { convertBinds } from './binds.ts';
import type { Conversion, Service } from './conversion.ts';
import { isOfficialPostgres } from './known-images.ts';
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
  const given = services.flatMap(({ process }) => volumeNames(overlay.valueOf(process, 'volumes')));
  const unclaimed = existing.filter((name) => !volumes.has(name) && !given.includes(name));
  for (const service of services) {
    convertTmpfs(service);
    convertImageVolumes(service, uses, unclaimed, overlay);
    const lenders = lendersOf(service).map(({ other, isReadOnly }) => other.process + (isReadOnly ? ':ro' : ''));
    if (lenders.length > 0) service.set('image-volumes-from', lenders, ['volumes_from']);
  }
  const binds = uses.filter(isBind);
  return convertBinds(binds, { folder, existing: unclaimed, volumes, overlay, hasOwnVolume });
}

/** That of the official PostgreSQL, from version 18 on and before it. */
const postgresVolumes = ['/var/lib/postgresql', '/var/lib/postgresql/data'];

/** With PGDATA in another volume, that of the image would stay empty. And the hosts keep no log for two volumes. */
function convertImageVolumes(
  service: Service,
  uses: readonly MountUse[],
  unclaimed: readonly string[],
  overlay: Overlay,
): void {
  const { model, process, conversion } = service;
  const folder = model.environment?.PGDATA ?? '';
  const holdsData = (use: MountUse): boolean =>
    use.service === service && use.mount.type !== 'tmpfs' && isBelow(folder, use.target);
  const isNeedless = isOfficialPostgres(model) && folder.startsWith('/') && uses.some(holdsData);
  // Somebody may have put files into one that exists.
  const kept = postgresVolumes.map((path) => nameFrom(process + path)).find((name) => unclaimed.includes(name));
  if (isNeedless && kept === undefined) service.set('image-volumes', false, [], 'PGDATA is in another volume');
  else service.set('image-volumes', true, [], 'Docker keeps each VOLUME of the image');
  if (isNeedless && kept !== undefined && overlay.valueOf(process, 'imageVolumes') === null)
    conversion.notes.push(
      `${service.name} has the volume ${kept} beside its data, so it gets no log and no failover. If that volume is empty, add to this service:  x-stellwerk: {image-volumes: false}`,
    );
}

/** A mount with its own content refers to no file of this machine. */
function isBind({ mount }: MountUse): boolean {
  return mount.type === 'bind' && mount.content === undefined;
}
