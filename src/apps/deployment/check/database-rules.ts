// Rules about databases that need no request, so that the web UI applies them too.

import { formatBytes } from '../../../base/quantities.ts';
import { isEntry } from '../../../features/databases/engines.ts';
import { databasesOf } from '../../../features/databases/of-release.ts';
import type { ProcessView } from '../../model/api.ts';
import type { Release } from '../../model/release.ts';

/** `release` with only the entries that are new, or that return. These may meet the volume of another version. */
export function addedEntries(old: Release | null, release: Release): Release {
  const added = Object.entries(release.processes).filter(
    ([name, { database }]) => isEntry(database) && !old?.processes[name],
  );
  return { ...release, processes: Object.fromEntries(added) };
}

/** A server that cannot write does not start, so nobody could delete rows to meet the limit. */
export function limitRefusals(
  old: Release | null,
  release: Release,
  running: readonly Pick<ProcessView, 'volumes'>[],
): readonly string[] {
  const present = running.flatMap(({ volumes }) => volumes);
  return databasesOf(release).flatMap(({ name, process }) =>
    process.volumes.flatMap((volume) => {
      const [before = Infinity, limit = Infinity] = [old, release].map((each) => each?.storage?.[volume]?.limitBytes);
      const bytes = present.find((each) => each.name === volume)?.bytes ?? 0;
      if (limit >= before || limit > bytes) return [];
      return `The volume "${volume}" has ${formatBytes(bytes)}, so ${name} cannot run within a limit of ${formatBytes(limit)}. Write a higher limit in the key storage.`;
    }),
  );
}
