import { deflateSync } from 'node:zlib';
import type { ImageRoutesOptions } from '../../src/agent/apps/image-routes.ts';
import type { PlacedImages } from '../../src/apps/model/missing-images.ts';
import { readIndex } from '../../src/sync/image/index-text.ts';
import { layoutOf } from '../../src/sync/image/layout.ts';
import type { Scan } from '../../src/sync/push/scan.ts';
import type { UploadOptions } from '../../src/sync/push/upload.ts';
import type { ModelCluster } from './model-cluster.ts';

/** Stands for sync: an upload is on all hosts at once. It checks no signature, and keeps only the indexes of images. */
export class ModelUploads {
  readonly #model: ModelCluster;
  readonly #indexes = new Map<string, Buffer>();

  constructor(model: ModelCluster) {
    this.#model = model;
  }

  async upload({ path, scan }: Pick<UploadOptions, 'path' | 'scan'>): Promise<void> {
    if (scan === null) throw new Error(`the model cannot remove ${path}`);
    this.#indexes.set(path, scan.index());
    const [, share, app = '', id = ''] = path.split('/');
    const { images, releases } = this.#model;
    if (share === 'apps') images.add(path);
    else releases[app] = { ...releases[app], [id]: { release: JSON.parse(onlyFileOf(scan)) } };
  }

  placed(): PlacedImages {
    const { hosts, images } = this.#model;
    const paths = [...new Set([...images, ...this.#indexes.keys()])];
    return Object.fromEntries([...hosts].flatMap(([name, { isDead }]) => (isDead ? [] : [[name, paths]])));
  }

  /** The part of sync from which the routes read images. */
  sync(): ImageRoutesOptions['sync'] {
    const summary = () => ({
      ready: this.placed(),
      shares: [{ images: [...this.#indexes.keys()].map((path) => ({ path, id: path })) }],
    });
    const call = async (what: string, { path }: { readonly path: string }) => {
      const index = what === 'index' ? this.#indexes.get(path) : undefined;
      return index && { data: deflateSync(index) };
    };
    return {
      get summary() {
        return summary();
      },
      mover: () => ({ call }),
    } as unknown as ImageRoutesOptions['sync'];
  }
}

function onlyFileOf(scan: Scan): string {
  return scan.read?.(layoutOf(readIndex(scan.index())).pieces.flat()).toString() ?? '';
}
