// Refuses what the manifest asks for and older hosts lack.

import { has } from '../manifest/manifest.ts';
import { volumeUseOf } from '../manifest/volume-use.ts';
import type { BuildContext } from '../sources/source.ts';
import { upgradeText } from '../upgrade-text.ts';

const newerKeys = [
  ...['aliases', 'once', 'restart', 'default-environ', 'secrets', 'secret-files', 'memory-limit'],
  ...['groups', 'tmpfs', 'ulimits', 'hostname', 'extra-hosts', 'metrics'],
] as const;

export function refuseNewKeys({ project: { manifest }, outdatedHosts, earlierHosts = [] }: BuildContext): void {
  const database = manifest.processes.find((each) => each.database);
  if (database !== undefined && earlierHosts.length > 0)
    throw manifest.errorAt(
      database.pathOf(''),
      `this key needs version 0.4.0; upgrade Stellwerk on ${earlierHosts.join(', ')}`,
    );
  if (outdatedHosts.length === 0) return;
  const refuse = (path: string, what: string): never => {
    throw manifest.errorAt(path, upgradeText(what, outdatedHosts));
  };
  for (const { keys, pathOf } of [...manifest.processes, ...manifest.jobs]) {
    for (const name of newerKeys) if (has(keys, name)) refuse(pathOf(name), 'this key');
    for (const [point, value] of keys.volumes ?? [])
      if (volumeUseOf(value).name !== value) refuse(pathOf(`volumes.${point}`), 'this form');
  }
  const seen = new Set<string>();
  for (const { keys, pathOf } of manifest.processes) {
    if (keys.after?.length) refuse(pathOf('after'), 'this key');
    for (const [point, volume] of keys.volumes ?? []) {
      if (seen.has(volume)) refuse(pathOf(`volumes.${point}`), 'a shared volume');
      seen.add(volume);
    }
  }
  for (const { keys, pathOf } of manifest.jobs) if (keys.volumes?.size) refuse(pathOf('volumes'), 'a volume of a job');
}
