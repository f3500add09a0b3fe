// Finds the private files that a release publishes, and another one does not.
import { posix } from 'node:path';
import { fromBytes } from '../../../base/byte-text.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { readIndex } from '../../../sync/image/index-text.ts';
import type { Release } from '../../model/release.ts';
import { someOf } from '../../project/image/incomplete.ts';
import type { PackedImage } from '../../project/image/pack.ts';
import { probablyPrivate } from '../../project/private-files.ts';
import { keptRelease, releaseBefore } from '../cluster/kept-release.ts';
import { imageReader } from '../cluster/planned-changes.ts';
import { appView } from '../cluster/requests.ts';

/** Null: the earlier release publishes nothing further that looks private, or the cluster does not tell. */
export async function republishedText(cluster: Cluster, app: string, to?: number): Promise<string | null> {
  const view = await appView(cluster, app, '');
  const number = to ?? (view && releaseBefore(view));
  if (view?.release == null || number == null) return null;
  const [earlier, serving] = await Promise.all([
    keptRelease(cluster, app, number),
    keptRelease(cluster, app, view.release),
  ]);
  return publishedText(cluster, { number, release: earlier }, { number: view.release, release: serving });
}

interface Numbered {
  readonly number: number;
  readonly release: Release;
  /** Its images, if the cluster does not have the release yet. */
  readonly images?: readonly PackedImage[];
  /** The deployment to a stage has judged the content of its files. */
  readonly isJudged?: boolean;
}

type Client = Pick<Cluster, 'get'>;

/** Null: `next` publishes nothing further that looks private. */
export async function publishedText(cluster: Client, next: Numbered, serving: Numbered | null): Promise<string | null> {
  const added = await privateUrls(cluster, next, serving);
  const unlike = serving === null ? '' : `, and that r${serving.number} does not publish`;
  return added.length === 0 ? null : `r${next.number} publishes files that look private${unlike}: ${someOf(added)}.`;
}

/** The paths in URLs that look private, and that `other` does not serve. */
export async function privateUrls(cluster: Client, one: Numbered, other: Numbered | null): Promise<readonly string[]> {
  const found = (await servedBy(cluster, one)).flatMap(({ path, files }) =>
    urlsOf({ path, files: probablyPrivate(files, one.isJudged) }),
  );
  if (found.length === 0 || other === null) return found;
  const served = new Set((await servedBy(cluster, other)).flatMap(urlsOf));
  return found.filter((url) => !served.has(url));
}

/** The release with only those folders of `static` whose paths are wanted. */
export function withFolders(release: Release, isWanted: (path: string) => boolean): Release {
  return { ...release, static: Object.fromEntries(Object.entries(release.static).filter(([path]) => isWanted(path))) };
}

interface ServedFolder {
  /** In URLs. */
  readonly path: string;
  readonly files: readonly string[];
}

function urlsOf({ path, files }: ServedFolder): readonly string[] {
  return files.map((file) => posix.join(path, file));
}

async function servedBy(cluster: Client, { number, release, images = [] }: Numbered): Promise<readonly ServedFolder[]> {
  if (Object.keys(release.static).length === 0) return [];
  const index = await (await imageReader(cluster, { number, release }, images, [release.image])).index(release.image);
  const all = (index === null ? [] : readIndex(index)).flatMap(({ kind, path }) =>
    kind === 'file' ? fromBytes(path) : [],
  );
  return Object.entries(release.static).map(([path, folder]) => {
    const prefix = posix.join(folder, '/');
    return { path, files: all.flatMap((each) => (each.startsWith(prefix) ? each.slice(prefix.length) : [])) };
  });
}
