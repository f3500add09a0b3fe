// Makes a subvolume from one frame of a stream, with a `btrfs receive` that can reach nothing else.
import { randomBytes } from 'node:crypto';
import { mkdirSync, realpathSync, rmdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { errorText } from '../../../base/error-text.ts';
import { peeked } from '../../../oci/compression.ts';
import { isZstd } from '../../../oci/zstd-magic.ts';
import { appId, appIdCount } from '../../model/app-sandbox.ts';
import { KeeperError, type ReceiveRequest } from '../model/keeper-api.ts';
import { describeSubvolume, mountOf } from './btrfs.ts';
import { appOf, type Context } from './context.ts';
import type { Incoming, Progress } from './incoming.ts';
import { confined, feed, type Started, start, watched } from './programs.ts';
import { filterStream } from './stream-filter.ts';

/** The capabilities that `btrfs receive` needs. It can create no device and give no file a capability. */
const receiverRights = '-all,+sys_admin,+chown,+fowner,+fsetid,+dac_override,+dac_read_search';

export interface FrameTarget {
  readonly volume: string;
  readonly request: ReceiveRequest;
  /** The folder that gets the subvolume `data`. */
  readonly work: string;
  readonly applied: ReturnType<Incoming['applied']>;
}

async function uuidOf(subvolume: string): Promise<Buffer> {
  return Buffer.from((await describeSubvolume(subvolume)).uuid.replaceAll('-', ''), 'hex');
}

function startReceiver(work: string, view: string, firstId: number): Started {
  const { point } = mountOf(work);
  // A file for which the stream names no owner must not belong to root.
  const nobody = firstId + appId(appIdCount);
  const words = [
    ...['setpriv', `--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups', '--no-new-privs'],
    ...[`--inh-caps=${receiverRights}`, `--ambient-caps=${receiverRights}`],
    ...['btrfs', 'receive', '--quiet', '-e', '-m', view, join(view, relative(point, realpathSync(work)))],
  ];
  return start(confined(point, view, words), 'pipe', 'btrfs receive');
}

/** An error of `frame` takes precedence over that of the decoder. */
async function* unpacked(frame: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const [head, whole] = await peeked(frame, 4);
  const decoder = (isZstd(head) ? createZstdDecompress : createGunzip)({ chunkSize: 2 ** 20 });
  let failure: unknown = null;
  const source = watched(whole, (error) => {
    failure = error;
  });
  const fed = pipeline(source, decoder).catch(() => {});
  try {
    yield* decoder;
  } catch (error) {
    throw failure ?? new KeeperError('failed', `the stream cannot be decompressed: ${errorText(error)}`);
  } finally {
    // The file of the frame must not grow after this.
    await fed;
  }
}

/** Null: the stream has ended with this frame. */
export async function applyFrame(
  context: Context,
  { volume, request: { meta, parent }, work, applied }: FrameTarget,
  frame: AsyncIterable<Buffer>,
): Promise<Progress | null> {
  const rules = {
    name: 'data',
    // With a random UUID, no stream can make its subvolume pass for the parent of another.
    uuid: randomBytes(16),
    parentUuid: parent === undefined ? null : await uuidOf(context.store.dataOf(volume, parent)),
    appliedUuid: applied === null ? undefined : await uuidOf(applied.subvolume),
    fromId: meta.firstId,
    toId: context.host.firstIdOf(appOf(volume)),
  };
  let bytes = applied?.bytes ?? 0;
  let progress: Progress | null = null;
  async function* part(): AsyncGenerator<Buffer> {
    yield Buffer.from(applied?.carry ?? '', 'base64');
    for await (const chunk of context.bounded(volume, unpacked(frame), bytes)) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  const commands = filterStream(part(), rules, (carry) => {
    progress = { carry: carry.toString('base64'), bytes };
  });
  const view = join(realpathSync(work), 'view');
  mkdirSync(view);
  await feed(startReceiver(work, view, rules.toId), commands);
  rmdirSync(view);
  return progress;
}
