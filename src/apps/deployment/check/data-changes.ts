import { changesAfterRemoval, type DataChanges, dataChanges, placesOf } from '../../changes/data-places.ts';
import { otherVersions } from '../../databases/other-versions.ts';
import type { AppView } from '../../model/api.ts';
import { filledVolumes } from '../../model/filled-volumes.ts';
import type { Release } from '../../model/release.ts';
import { usedVolumes } from '../../model/state.ts';
import type { PackedImage } from '../../project/image/pack.ts';
import { keptVolumes } from '../cluster/volumes.ts';
import { lossWarnings, writtenOf } from '../cluster/written.ts';
import type { Session } from '../session.ts';

interface Coming {
  readonly release: Release;
  /** Absent: the images are not on this machine, so only the names of the volumes are compared. */
  readonly built?: readonly PackedImage[];
  /** New volumes that get the data of another app. */
  readonly seeded?: readonly string[];
  /** As in the plan. */
  readonly replaces?: readonly string[] | undefined;
}

/** Prints a warning for each process that may start without its data. `old` is the release that serves. */
export async function warnOfData(
  session: Session,
  view: AppView | null,
  old: Release | null | undefined,
  coming: Coming,
): Promise<DataChanges> {
  const [ofVolumes, lost] = await Promise.all([changesOf(session, view, old, coming), discarded(session, old, coming)]);
  const changes = { ...ofVolumes, doubts: [...ofVolumes.doubts, ...lost] };
  for (const text of [...changes.replaced, ...changes.doubts]) session.report.warn(text);
  // Nobody can stop the deployment in time for the rename.
  if (changes.replaced.length > 0 && !session.report.prompter && !session.options.strict)
    session.report.warn(
      'The old volume keeps its data. After the deployment, a rename needs a rollback and the removal of the new volume first.',
    );
  return changes;
}

async function discarded(
  { app, cluster }: Session,
  old: Release | null | undefined,
  { replaces = [] }: Coming,
): Promise<readonly string[]> {
  if (replaces.every((name) => old && !old.processes[name]?.imageMode)) return [];
  const { instances } = await writtenOf(cluster, app);
  return lossWarnings(
    app,
    instances.filter(({ process }) => replaces.includes(process)),
    'This release',
  );
}

async function changesOf(
  { app, cluster }: Session,
  view: AppView | null,
  old: Release | null | undefined,
  { release, built, seeded = [] }: Coming,
): Promise<DataChanges> {
  const nothing = { replaced: [], doubts: [] };
  const used = usedVolumes(release);
  if (view?.release == null) {
    const kept = used.length === 0 ? [] : (await keptVolumes(cluster, app)).volumes;
    // A rename would give a server the files of another version.
    const unfit = otherVersions(release, kept).map(({ volume }) => volume);
    return changesAfterRemoval(
      app,
      kept.filter((name) => !unfit.includes(name)),
      used.filter((name) => !seeded.includes(name)),
    );
  }
  const filled = filledVolumes(view);
  if (!old || filled.length === 0) return nothing;
  const serving = { number: view.release, release: old };
  const images = built
    ? await (await import('../cluster/planned-changes.ts')).imageReader(cluster, serving, built)
    : null;
  return dataChanges(app, await placesOf(old, images), await placesOf(release, images), [...filled, ...seeded], used);
}
