// Converts the key `storage` for the release.

import { suggestion } from '../../config/suggest.ts';
import { loggedVolumeOf } from '../../features/databases/logged.ts';
import type { Release } from '../model/release.ts';
import { chooser } from './choose.ts';
import { durableStorage } from './durability.ts';
import { appKeys } from './manifest/keys.ts';
import { volumeNames } from './manifest/volume-use.ts';
import type { Settings } from './settings.ts';
import type { BuildContext } from './sources/source.ts';

/** `volumes` are those of the release. */
export function storageOf(
  context: BuildContext,
  volumes: readonly string[],
  settings: Settings,
): Pick<Release, 'storage'> {
  const given = givenStorage(context, volumes, settings);
  const logged = loggedVolumes(context).filter((name) => volumes.includes(name) && !given.storage?.[name]?.plain);
  const added = [...logged.map((name) => [name, { log: true }] as const), ...durableStorage(context.project.manifest)];
  if (added.length === 0) return given;
  const entries = added.map(([name, more]) => [name, { ...given.storage?.[name], ...more }]);
  return { storage: { ...given.storage, ...Object.fromEntries(entries) } };
}

function loggedVolumes({ project }: BuildContext): readonly string[] {
  return project.manifest.processes.flatMap(
    ({ database, keys }) => loggedVolumeOf(database, volumeNames(keys.volumes ?? new Map())) ?? [],
  );
}

function givenStorage(
  { project: { manifest } }: BuildContext,
  volumes: readonly string[],
  settings: Settings,
): Pick<Release, 'storage'> {
  if (manifest.keys.storage === null) return {};
  const refuse = (path: string, message: string): never => {
    throw manifest.errorAt(`storage${path}`, message);
  };
  const given = chooser(appKeys, manifest.keys, manifest.originOf, settings)('storage') ?? [];
  const entries = [...given].map(([name, { copies, failover, limit, snapshots, backup }]) => {
    if (!volumes.includes(name)) refuse(`.${name}`, `no program has this volume${suggestion(name, volumes)}`);
    if (failover === 'auto' && copies === 0) refuse(`.${name}.failover`, 'it needs a copy; remove copies: 0');
    const needing = failover === 'auto' ? 'failover' : copies ? 'copies' : limit !== null ? 'limit' : null;
    if (snapshots === false && needing !== null)
      refuse(`.${name}.${needing}`, 'it needs snapshots; remove snapshots: false');
    const storage = {
      ...(copies !== null && copies !== 1 && { copies }),
      ...(failover === 'auto' && { failover }),
      ...(limit !== null && { limitBytes: limit }),
      ...(snapshots === false && { plain: true as const }),
      ...(backup === false && { backup }),
    };
    return [name, storage] as const;
  });
  return { storage: Object.fromEntries(entries) };
}
