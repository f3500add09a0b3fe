// Finds the private files that a rollback would publish again.
import { posix } from 'node:path';
import type { Release } from '../../../apps/model/release.ts';
import { someOf } from '../../../apps/project/image/incomplete.ts';
import { probablyPrivate } from '../../../apps/project/private-files.ts';
import { fromBytes } from '../../../base/byte-text.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { readIndex } from '../../../sync/image/index-text.ts';
import { imageReader } from '../deploy/planned-changes.ts';
import { keptRelease } from '../kept-release.ts';
import { appView } from '../requests.ts';
import { releaseBefore } from './differences.ts';

/** Null: the earlier release publishes nothing further that looks private, or the cluster does not tell. */
export async function republishedText(cluster: Cluster, app: string, to?: number): Promise<string | null> {
  const view = await appView(cluster, app, '');
  const number = to ?? (view && releaseBefore(view));
  if (view?.release == null || number == null) return null;
  const [earlier, serving] = await Promise.all([
    keptRelease(cluster, app, number),
    keptRelease(cluster, app, view.release),
  ]);
  if (Object.keys(earlier.static).length === 0) return null;
  const isPublic = new Set((await servedBy(cluster, view.release, serving)).flatMap(urlsOf));
  const added = (await servedBy(cluster, number, earlier))
    .flatMap(({ path, files }) => urlsOf({ path, files: probablyPrivate(files) }))
    .filter((url) => !isPublic.has(url));
  return added.length === 0
    ? null
    : `r${number} publishes files that look private, and that r${view.release} does not publish: ${someOf(added)}.`;
}

interface ServedFolder {
  /** In URLs. */
  readonly path: string;
  readonly files: readonly string[];
}

function urlsOf({ path, files }: ServedFolder): readonly string[] {
  return files.map((file) => posix.join(path, file));
}

async function servedBy(cluster: Cluster, number: number, release: Release): Promise<readonly ServedFolder[]> {
  if (Object.keys(release.static).length === 0) return [];
  const index = await (await imageReader(cluster, { number, release }, [], [release.image])).index(release.image);
  const all = (index === null ? [] : readIndex(index)).flatMap(({ kind, path }) =>
    kind === 'file' ? fromBytes(path) : [],
  );
  return Object.entries(release.static).map(([path, folder]) => {
    const prefix = posix.join(folder, '/');
    return { path, files: all.flatMap((each) => (each.startsWith(prefix) ? each.slice(prefix.length) : [])) };
  });
}
