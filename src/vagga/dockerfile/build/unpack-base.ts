// Unpacks a layer of a base image in the worker.
import { createReadStream, statSync } from 'node:fs';
import { recordedFolders } from '../../../oci/folders.ts';
import type { Layer } from '../../../oci/layout.ts';
import type { Source } from '../../../oci/source.ts';

/** Each read is a round trip to another thread. */
const readBytes = 1024 * 1024;

/** Returns the number of files whose owners have no id in the namespace. */
export async function unpackBase(root: string, layer: Layer, file: string): Promise<number> {
  const { unpackLayer } = await import('../../../oci/unpack.ts');
  const source: Pick<Source, 'open' | 'sizeOf'> = {
    open: () => createReadStream(file, { highWaterMark: readBytes }),
    sizeOf: () => statSync(file).size,
  };
  const [losses, folders] = [{ owners: 0, devices: 0, attributes: 0 }, recordedFolders(root)];
  await unpackLayer(source, layer, { root, isRoot: true, losses, folders, count() {} }, () => {});
  folders.settle();
  return losses.owners;
}
