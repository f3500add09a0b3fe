import { inflateSync } from 'node:zlib';
import type { AgentClient } from '../../../client/agent.ts';
import { ask } from '../../../client/call.ts';
import { readIndex } from '../../../sync/image/index-text.ts';
import type { ImageReader } from '../../model/contents.ts';
import type { Release } from '../../model/release.ts';
import type { PackedImage } from '../../project/image/pack.ts';

/** Reads the built images, the configs of the serving release, and the indexes of its images in `indexed`. */
export async function imageReader(
  client: Pick<AgentClient, 'get'>,
  serving: { readonly number: number; readonly release: Release },
  built: readonly PackedImage[],
  indexed: readonly string[] = [],
): Promise<ImageReader> {
  const scanOf = (image: string) => built.find(({ id }) => id === image)?.scan;
  const reply = await ask(client, 'GET /v1/apps/:app/releases/:number/contents', {
    params: { app: serving.release.app, number: serving.number },
    query: { index: indexed.filter((id) => !scanOf(id)) },
  });
  // After a failure, the comparison says what it lacks.
  const { configs = {}, indexes = {} } = reply.ok ? reply.value : {};
  return {
    async config(image, path) {
      const scan = scanOf(image);
      if (scan === undefined) return configs[`${image}${path}`] ?? null;
      const file = readIndex(scan.index()).find((entry) => entry.path === path);
      if (file?.kind !== 'file' || scan.read === undefined) return null;
      return `${scan.read([{ digest: '', size: file.size, places: [{ file, offset: 0 }] }])}`;
    },
    async index(image) {
      const deflated = indexes[image];
      return scanOf(image)?.index() ?? (deflated === undefined ? null : inflateSync(Buffer.from(deflated, 'base64')));
    },
  };
}
