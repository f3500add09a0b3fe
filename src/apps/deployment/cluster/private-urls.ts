// Finds the private files that a release publishes, and another one does not.
import { posix } from 'node:path';
import { fromBytes } from '../../../base/byte-text.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { readIndex } from '../../../sync/image/index-text.ts';
import type { Release } from '../../model/release.ts';
import type { PackedImage } from '../../project/image/pack.ts';
import { probablyPrivate } from '../../project/private-files.ts';
import { imageReader } from './image-reader.ts';

interface Numbered {
  readonly number: number;
  readonly release: Release;
  /** Its images, if the cluster does not have the release yet. */
  readonly images?: readonly PackedImage[];
}

type Client = Pick<Cluster, 'get'>;

/** The paths in URLs that look private, and that `other` does not serve. */
export async function privateUrls(cluster: Client, one: Numbered, other: Numbered | null): Promise<readonly string[]> {
  const found = (await servedBy(cluster, one)).flatMap(({ path, files }) =>
    urlsOf({ path, files: probablyPrivate(files) }),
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
