// Unpacks an OCI image as an ordinary user. Owners and modes are recorded instead of applied.
import type { Image, ImageConfig } from '../../../oci/layout.ts';
import type { OpenImage } from '../../../vagga/build/oci/open-image.ts';
import type { Items } from '../image/tree.ts';
import type { BuildContext } from './source.ts';

export interface Unpacked {
  readonly config: ImageConfig;
  readonly root: Items;
}

/** Part of the cache keys of an `Unpacked`. It increases with each change of that type. */
export const unpackedFormat = 2;

/** One layer can take minutes, and output without a terminal shows progress only when it is reported. */
export async function unpack(
  opened: OpenImage,
  found: Image,
  root: string,
  { cache, tell }: Pick<BuildContext, 'cache' | 'tell'>,
  name = 'image',
): Promise<Unpacked> {
  const startMs = performance.now();
  let detail = '';
  const show = (): void =>
    tell(`[${name}] download and unpack, ${Math.floor((performance.now() - startMs) / 1000)} s${detail}`);
  const timer = setInterval(show, 1_000);
  try {
    const { unpackFlat } = await import('./oci-flat.ts');
    const items = await unpackFlat(opened, found, root, cache, (text) => {
      detail = `: ${text}`;
      show();
    });
    return { config: found.config, root: items };
  } finally {
    clearInterval(timer);
  }
}
