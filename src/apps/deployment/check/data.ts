import { changesAfterRemoval, type DataChanges, dataChanges, placesOf } from '../../changes/data-places.ts';
import { otherVersions } from '../../databases/other-versions.ts';
import { filledVolumes } from '../../model/filled-volumes.ts';
import { usedVolumes } from '../../model/state.ts';
import { ManifestError } from '../../project/failure.ts';
import type { Candidate, Intent } from '../candidate.ts';
import { imageReader } from '../cluster/image-reader.ts';
import { keptVolumes } from '../cluster/volumes.ts';
import { lossWarnings, possibleLosses, writtenOf } from '../cluster/written.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

/** Finds the processes that may start without the data in their volumes. */
export async function displacedData(candidate: Candidate): Promise<Findings> {
  const { replaced, doubts } = await changesOf(candidate);
  return [...findings('doubt', 'volume-replaced', replaced), ...findings('doubt', 'data-moved', doubts)];
}

/** Finds the data outside of volumes in the instances that the plan replaces. */
export async function discardedFiles({ session: { app, cluster }, old, plan }: Candidate): Promise<Findings> {
  const replaces = plan?.replaces ?? [];
  if (replaces.every((name) => old && !old.processes[name]?.imageMode)) return [];
  const lost = (await writtenOf(cluster, app)).instances.filter(({ process }) => replaces.includes(process));
  return findings('doubt', 'files-discarded', lossWarnings(app, lost, 'This release'));
}

/** Like `discardedFiles`, for all instances. */
export async function endangeredFiles({ kind, session: { app, cluster } }: Intent): Promise<Findings> {
  const action = kind === 'rollback' ? 'the rollback' : 'the new release';
  return findings('doubt', 'files-discarded', await possibleLosses(cluster, app, action));
}

export function volumesInSites({ session: { app, sites }, release }: Candidate): Findings {
  const [volume] = usedVolumes(release);
  if (sites === undefined || volume === undefined) return [];
  const text = `sites: ${app} has the volume "${volume}", so each site would have other data. Keep the data outside the app, or use cluster.`;
  return findings('error', 'volume-in-sites', text, { thrownAs: ManifestError });
}

async function changesOf({ session, view, old, release, build, seeds = [] }: Candidate): Promise<DataChanges> {
  const { app, cluster } = session;
  const seeded = seeds.map(({ name }) => name);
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
  if (!old || filled.length === 0) return { replaced: [], doubts: [] };
  const serving = { number: view.release, release: old };
  // Without the images, only the names of the volumes are compared.
  const images = build ? await imageReader(cluster, serving, build.built.images) : null;
  return dataChanges(app, await placesOf(old, images), await placesOf(release, images), [...filled, ...seeded], used);
}
