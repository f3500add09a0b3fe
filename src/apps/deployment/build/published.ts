// Asks the cluster which private files the user has already agreed to publish.
import { posix } from 'node:path';
import { toBytes } from '../../../base/byte-text.ts';
import { readIndex } from '../../../sync/image/index-text.ts';
import type { Release } from '../../model/release.ts';
import type { Unpublished } from '../../project/private-files.ts';
import { imageReader } from '../cluster/image-reader.ts';
import { appView } from '../cluster/requests.ts';
import type { Session } from '../session.ts';

export function unpublishedIn({ cluster, app }: Session, serving: Release | undefined): Unpublished {
  return async (urlPath, folder, paths, itemAt, editable) => {
    if (!serving?.confirmedFolders?.includes(urlPath) || serving.static[urlPath] !== folder) return paths;
    const number = (await appView(cluster, app, ''))?.release;
    if (number == null) return paths;
    const images = await imageReader(cluster, { number, release: serving }, [], [serving.image]);
    // Without evidence, no file counts as public.
    const before = contentsIn(await images.index(serving.image));
    return paths.filter((path) => {
      const [item, old] = [itemAt(path), before.get(toBytes(posix.join(folder, path)))];
      if (editable.includes(path)) return old === undefined;
      return old !== (item?.kind === 'file' ? item.digests.join() : '');
    });
  };
}

function contentsIn(index: Buffer | null): ReadonlyMap<string, string> {
  const entries = index === null ? [] : readIndex(index);
  return new Map(entries.map((entry) => [entry.path, entry.kind === 'file' ? entry.digests.join() : '']));
}
