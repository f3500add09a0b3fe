// Copies each layer of a Dockerfile once, so that a changed source file does not copy the whole image again.
import { mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { containerAddon, isFailure } from '../../../native/container.ts';
import type { BuiltImage } from '../../dockerfile/request.ts';
import { copyTree } from '../copy-tree.ts';
import { type LayerWorld, layerKey } from './key.ts';
import { isWhole, keepLayer, type LayerSession, layerFiles, readLayer, useLayerOfKey } from './store.ts';

/** Returns the uppermost copy; null for an empty image. */
export async function copyLayers(session: LayerSession, world: LayerWorld, image: BuiltImage): Promise<string | null> {
  const { store } = session;
  let below: string | null = null;
  for (const [depth, source] of image.layers.toReversed().entries()) {
    // The name of a layer is never used again for other content.
    const key = layerKey(world, below, [], ['Dockerfile', basename(source)]);
    const known = await useLayerOfKey(session, key);
    const layer = known === null ? null : readLayer(store, known);
    if (known !== null && layer !== null && isWhole(layerFiles(store, known), layer)) {
      below = known;
      continue;
    }
    const folder = join(session.folder, `image-${depth}`);
    mkdirSync(folder);
    await copyTree(join(source, 'fs'), join(folder, 'fs'), 'the image');
    const size = containerAddon().measureTree(join(folder, 'fs'));
    if (isFailure(size)) throw new Error(size.message);
    below = await keepLayer(
      session,
      folder,
      { key, below, depth, state: '', step: 'Dockerfile', ...size },
      known !== null,
    );
  }
  return below;
}
