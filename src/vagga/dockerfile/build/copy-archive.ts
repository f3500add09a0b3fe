// Unpacks the archives of ADD.
import { chmodSync, closeSync, createReadStream, lstatSync, openSync } from 'node:fs';
import { recordedFolders } from '../../../oci/folders.ts';
import { type Destination, makeFolders, type Owner, setOwner, textPath } from './copy-files.ts';

const blockBytes = 512;
/** Each read is a round trip to another thread. */
const readBytes = 1024 * 1024;

/**
 * False: the file is not a tar archive, compressed or plain. As in Docker, its name does not count, and `path` is the root
 * for the links in its way.
 */
export async function unpackArchive(file: Buffer, to: Destination, path: string): Promise<boolean> {
  const [{ decompressed }, { applyLayer }] = await Promise.all([
    import('../../build/tar.ts'),
    import('../../../oci/layer.ts'),
  ]);
  const fd = openSync(file, 'r');
  try {
    // The name of the file need not be UTF-8.
    const archive = `/proc/self/fd/${fd}`;
    if (!(await beginsWithHeader((await decompressed(archive)).stream))) return false;
    const root = textPath(to.root, makeFolders(to.root, path, to.owner));
    const { stream, ended } = await decompressed(archive, () =>
      createReadStream(archive, { highWaterMark: readBytes }),
    );
    const [losses, folders] = [{ owners: 0, devices: 0, attributes: 0 }, recordedFolders(root)];
    const { owner } = to;
    const owning = owner && { onWritten: (written: string) => changeOwner(written, owner) };
    await applyLayer(stream, { root, isRoot: true, losses, folders, count() {}, ...owning });
    await ended;
    folders.settle();
    return true;
  } finally {
    closeSync(fd);
  }
}

/** Keeps the set-id bits. Devices and pipes have been skipped, so they do not exist. */
function changeOwner(path: string, owner: Owner): void {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats !== undefined) setOwner(Buffer.from(path), owner);
  if (stats?.isFile()) chmodSync(path, stats.mode);
}

/** The checksum of a header is the sum of its bytes, with blanks in place of the checksum (tar(5)). */
async function beginsWithHeader(stream: AsyncIterable<Buffer>): Promise<boolean> {
  let head = Buffer.alloc(0);
  try {
    for await (const chunk of stream) {
      head = Buffer.concat([head, chunk]);
      if (head.length >= blockBytes) break;
    }
  } catch (error) {
    // A damaged compressed file is an ordinary file. A missing decompressor must not change the result.
    if (!(error as NodeJS.ErrnoException).code?.startsWith('Z_')) throw error;
  }
  if (head.length < blockBytes) return false;
  const stated = Number.parseInt(head.toString('latin1', 148, 156), 8);
  return (
    head
      .subarray(0, blockBytes)
      .fill(' ', 148, 156)
      .reduce((sum, byte) => sum + byte, 0) === stated
  );
}
