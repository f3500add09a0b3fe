import { type DataChanges, dataChanges, placesOf } from '../../../apps/changes/data-places.ts';
import type { AppView } from '../../../apps/model/api.ts';
import type { Release } from '../../../apps/model/release.ts';
import type { PackedImage } from '../../../apps/project/image/pack.ts';
import type { Session } from './session.ts';

interface Coming {
  readonly release: Release;
  /** Absent: the images are not on this machine, so only the names of the volumes are compared. */
  readonly built?: readonly PackedImage[];
  /** New volumes that get the data of another app. */
  readonly seeded?: readonly string[];
}

/** Prints a warning for each process that may start without its data. `old` is the release that serves. */
export async function warnOfData(
  { app, cluster, report }: Session,
  view: AppView | null,
  old: Release | null | undefined,
  { release, built, seeded = [] }: Coming,
): Promise<DataChanges> {
  const known = [...(view?.processes.flatMap(({ volumes }) => volumes) ?? []), ...(view?.idleVolumes ?? [])];
  const filled = known.filter(({ host }) => host !== null).map(({ name }) => name);
  if (!old || view?.release == null || filled.length === 0) return { replaced: [], doubts: [] };
  const serving = { number: view.release, release: old };
  const images = built ? await (await import('./planned-changes.ts')).imageReader(cluster, serving, built) : null;
  const changes = dataChanges(app, await placesOf(old, images), await placesOf(release, images), [
    ...filled,
    ...seeded,
  ]);
  for (const text of [...changes.replaced, ...changes.doubts]) report.warn(text);
  return changes;
}
