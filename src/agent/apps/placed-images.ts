import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { inflate } from 'node:zlib';
import type { ImageReader } from '../../apps/model/contents.ts';
import { imagePath } from '../../apps/model/missing-images.ts';
import { rootOfImage } from '../../config/layers.ts';
import { resolveInView } from '../../config/view.ts';
import type { Sync } from '../../sync/shell.ts';

const maxConfigBytes = 1024 * 1024;
/** About 400 000 files. Two indexes are in memory at once. */
const maxIndexBytes = 64 * 1024 * 1024;
/** Each chunk takes a turn of the control loop. */
const inflating = { maxOutputLength: maxIndexBytes, chunkSize: 1024 * 1024 };
const indexTimeoutMs = 10_000;

export interface PlacedImages extends ImageReader {
  deflatedIndex(image: string): Promise<Buffer | null>;
}

/** Reads the images of an app that this host has. `folder` is that of the share /apps. */
export function placedImages(sync: Pick<Sync, 'summary' | 'mover'>, folder: string | null, app: string): PlacedImages {
  async function deflatedIndex(image: string): Promise<Buffer | null> {
    const path = imagePath(app, image);
    const id = sync.summary.shares.flatMap(({ images }) => images).find((each) => each.path === path)?.id;
    if (id === undefined) return null;
    const reply = sync.mover()?.call('index', { path, id }, { timeoutMs: indexTimeoutMs });
    return (await reply?.catch(() => null))?.data ?? null;
  }
  return {
    deflatedIndex,
    async index(image) {
      const deflated = await deflatedIndex(image);
      return deflated && promisify(inflate)(deflated, inflating).catch(() => null);
    },
    config: async (image, path) =>
      folder === null ? null : fileIn(rootOfImage(join(folder, app, image)), path).catch(() => null),
  };
}

/** The author of an image chooses its links, and the agent may read all files of the host. Images never change. */
async function fileIn(root: string, path: string): Promise<string | null> {
  const file = resolveInView({ root, mounts: new Map() }, path);
  const isConfig = file.kind === 'found' && file.stats.isFile() && file.stats.size <= maxConfigBytes;
  return isConfig ? readFile(file.host, 'utf8') : null;
}
