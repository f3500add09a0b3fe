import { isBelow } from '../../../config/paths.ts';
import { otherVersions } from '../../../features/databases/other-versions.ts';
import { changesAfterRemoval, type DataChanges, dataChanges, placesOf } from '../../changes/data-places.ts';
import { filledVolumes } from '../../model/filled-volumes.ts';
import { type Release, type ReleaseProcess, runsAlone } from '../../model/release.ts';
import { usedVolumes } from '../../model/state.ts';
import { ManifestError } from '../../project/failure.ts';
import type { WrittenData } from '../../storage/model/written.ts';
import type { Candidate, Intent } from '../candidate.ts';
import { imageReader } from '../cluster/image-reader.ts';
import { keptVolumes } from '../cluster/volumes.ts';
import { lossWarnings, lostByShrinking, writtenOf } from '../cluster/written.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

/** Finds the processes that may start without the data in their volumes. */
export async function displacedData(candidate: Candidate): Promise<Findings> {
  const { replaced, doubts } = await changesOf(candidate);
  return [...findings('doubt', 'volume-replaced', replaced), ...findings('doubt', 'data-moved', doubts)];
}

/** Finds the data outside of volumes that neither a successor nor a new volume gets. */
export async function discardedFiles(candidate: Candidate): Promise<Findings> {
  const { kind, session, view, old, release, plan } = candidate;
  const { app, cluster } = session;
  const replaces = plan ? (plan.replaces ?? []) : changedRoots(old, release);
  const counts = new Map(plan?.processes.flatMap(({ name, wanted, most = wanted }) => [[name, most] as const]));
  const shrinks = view?.processes.filter(({ name, wanted }) => wanted > (counts.get(name) ?? wanted)) ?? [];
  if ([...replaces, ...shrinks.map(({ name }) => name)].every((name) => old && !old.processes[name]?.imageMode))
    return [];
  const { instances } = await writtenOf(cluster, app);
  const mountsOf = await movedPaths(candidate, instances);
  const lost = instances.flatMap((each) => {
    const fate = plan?.files?.[each.name];
    if (fate !== undefined && fate !== 'kept') return outside(each, mountsOf(each.process, fate)) ?? [];
    const isSurplus = lostByShrinking(view, instances, counts).includes(each);
    return isSurplus || (fate === undefined && replaces.includes(each.process)) ? each : [];
  });
  // The advice to add a volume would be wrong for a release that adds one.
  const addsVolume = ({ process }: WrittenData): boolean =>
    (release.processes[process]?.volumes.length ?? 0) > (old?.processes[process]?.volumes.length ?? 0);
  const existing = lost.some(addsVolume) ? (await keptVolumes(cluster, app)).volumes : [];
  const filledFor = ({ process }: WrittenData): string | undefined =>
    release.processes[process]?.volumes.find(
      (name) => existing.includes(name) && !old?.processes[process]?.volumes.includes(name),
    );
  const named = lost.map((each) =>
    addsVolume(each) ? { ...each, isKept: false, filledVolume: filledFor(each) } : each,
  );
  const action = kind === 'rollback' ? 'The rollback' : 'This release';
  return findings('doubt', 'files-discarded', lossWarnings(app, named, action));
}

/** Finds the data that a change of secrets discards. Instances that keep their files pass them on. */
export async function unkeptFiles({ session: { app, cluster }, view }: Intent): Promise<Findings> {
  const lost = view === null ? [] : (await writtenOf(cluster, app)).instances.filter(({ isKept }) => !isKept);
  const texts = lossWarnings(app, lost, 'If it gets the secret, the change');
  return findings('doubt', 'files-discarded', texts, { question: 'Change the secret anyway?' });
}

/** The author has not asked for a volume that comes from the image, nor for its effect on the number of instances. */
export function fewerInstances({ view, old, release }: Candidate): Findings {
  const texts = (view?.processes ?? []).flatMap(({ name, wanted }) => {
    const [before, after] = [old?.processes[name], release.processes[name]];
    const volume =
      before && !runsAlone(before) ? after?.volumes.find((each) => !after.sharedVolumes?.includes(each)) : undefined;
    return volume === undefined || wanted < 2
      ? []
      : `${name} gets the volume "${volume}", and so has one instance in place of ${wanted}.`;
  });
  return findings('note', 'fewer-instances', texts);
}

/** For a rollback, which has no plan: the processes whose successors cannot take over the written files. */
function changedRoots(old: Release | null, { processes }: Release): readonly string[] {
  const rootOf = (each?: ReleaseProcess): string => `${each?.plainImage ?? each?.image} ${each?.config}`;
  const names = Object.keys({ ...old?.processes, ...processes });
  return names.filter(
    (name) => rootOf(old?.processes[name]) !== rootOf(processes[name]) || processes[name]?.keepsFiles === false,
  );
}

/** Gives the mount points of volumes in a process. Without the images of the release, none is known. */
async function movedPaths(
  { session, view, old, release, build, plan }: Candidate,
  written: readonly WrittenData[],
): Promise<(process: string, volumes: readonly string[]) => readonly string[]> {
  const isMoved = written.some(({ name }) => Array.isArray(plan?.files?.[name]));
  if (!isMoved || !build || !old || view?.release == null) return () => [];
  const images = await imageReader(session.cluster, { number: view.release, release: old }, build.built.images);
  const places = await placesOf(release, images);
  return (process, volumes) =>
    [...(places.get(process)?.wholeMounts ?? [])].flatMap(([path, volume]) => (volumes.includes(volume) ? path : []));
}

/** Null: all its data is below these paths. */
function outside(written: WrittenData, paths: readonly string[]): WrittenData | null {
  const folders = written.folders.filter(({ common }) => !paths.some((path) => isBelow(common, path)));
  return folders.length === 0 && written.folders.length > 0 ? null : { ...written, folders };
}

export function volumesInSites({ session: { app, sites }, release }: Candidate): Findings {
  const [volume] = usedVolumes(release);
  if (sites === undefined || volume === undefined) return [];
  const text = `sites: ${app} has the volume "${volume}", so each site would have other data. Keep the data outside the app, or use cluster. If the volume is a VOLUME of the image that needs none, set image-volumes: false.`;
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
