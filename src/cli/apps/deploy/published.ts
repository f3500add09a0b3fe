// Asks the cluster which files visitors can already read.
import { posix } from 'node:path';
import type { Release } from '../../../apps/model/release.ts';
import { siteFolder, type Unpublished } from '../../../apps/project/private-files.ts';
import { toBytes } from '../../../base/byte-text.ts';
import { readIndex } from '../../../sync/image/index-text.ts';
import { appView } from '../requests.ts';
import { imageReader } from './planned-changes.ts';
import type { Session } from './session.ts';

export function unpublishedIn({ cluster, app }: Session, serving: Release | undefined): Unpublished {
  return async (folder, paths) => {
    // The nginx of a generated site serves its folder without `static`.
    if (serving === undefined || ![siteFolder, ...Object.values(serving.static)].includes(folder)) return null;
    const number = (await appView(cluster, app, ''))?.release;
    if (number == null) return null;
    const images = await imageReader(cluster, { number, release: serving }, [], [serving.image]);
    const index = await images.index(serving.image);
    // Without evidence, no file counts as public.
    const present = new Set(index === null ? [] : readIndex(index).map(({ path }) => path));
    return paths.filter((path) => !present.has(toBytes(posix.join(folder, path))));
  };
}
