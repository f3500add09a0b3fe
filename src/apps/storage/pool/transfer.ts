// Sends and receives snapshots as compressed btrfs streams. The same two snapshots always give the same bytes, so a
// transfer continues by skipping. The receiver applies each frame of the stream while it arrives, and keeps its bytes
// until the result is on the disk. Only the result of the last frame becomes a snapshot.
import { createReadStream, renameSync, truncateSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import {
  KeeperError,
  type ReceiveRequest,
  type SendRequest,
  type Snapshot,
  type SnapshotMeta,
} from '../model/keeper-api.ts';
import { applyFrame } from './apply-frame.ts';
import { appOf, type Context } from './context.ts';
import { Frames } from './frames.ts';
import { Incoming } from './incoming.ts';
import { poolObstacle } from './pool.ts';
import { framePackerWords, isInterruption, outputOf, start, syncDisk } from './programs.ts';
import { refuse } from './stream-filter.ts';
import { marked } from './take.ts';

/** Before compression. A receiver needs this much room beside the snapshot, and waits for its disk after each frame. */
const defaultFrameBytes = 256 * 2 ** 20;

function subvolumeOf({ store }: Context, volume: string, id: string): string {
  if (store.get(volume, id).kind !== 'subvolume')
    throw new KeeperError('unsupported', `the snapshot ${id} of ${volume} is a plain folder, and can only be exported`);
  return store.dataOf(volume, id);
}

/** Call it in the turn of the volume. */
export function send(context: Context, volume: string, { snapshot, parent, offset = 0 }: SendRequest): Readable {
  const path = subvolumeOf(context, volume, snapshot);
  const base = parent === undefined ? [] : ['-p', subvolumeOf(context, volume, parent)];
  if (parent !== undefined && context.store.get(volume, parent).firstId !== context.store.get(volume, snapshot).firstId)
    throw new KeeperError('missing', `the snapshot ${parent} of ${volume} has other owners, and cannot be a parent`);
  const sender = start(['btrfs', 'send', '--quiet', ...base, path], 'ignore', 'btrfs send');
  const packer = start(framePackerWords(context.host.frameBytes ?? defaultFrameBytes), sender.child.stdout as Readable);
  sender.child.stdout?.destroy();
  return outputOf([sender, packer], offset).on('close', context.pin(volume, snapshot, parent));
}

/** A snapshot that has come from elsewhere, with the owners of this host. */
export function arrived(
  context: Context,
  volume: string,
  meta: SnapshotMeta,
  kind: Snapshot['kind'],
  label?: string,
): Snapshot {
  const { host } = context;
  const [firstId, receivedAtMs] = [host.firstIdOf(appOf(volume)), host.nowMs()];
  const snapshot: Snapshot = { ...meta, firstId, kind, marks: [], holds: [], receivedAtMs };
  const { reason, release } = meta;
  return marked(
    snapshot,
    { reason, ...(release !== undefined && { release }), ...(label !== undefined && { label }) },
    receivedAtMs,
  );
}

/** A snapshot that arrives again belongs to a volume that is in use again. */
export function revived({ store }: Context, volume: string, snapshot: Snapshot): Snapshot {
  const { removedAtMs, ...rest } = snapshot;
  return removedAtMs === undefined ? snapshot : store.write(volume, rest);
}

/** How far a transfer has come with its present frame. */
export interface FrameState {
  /** An earlier attempt has stored some of it. */
  readonly isResumed: boolean;
  /** `btrfs receive` has accepted all of it. */
  isApplied: boolean;
}

/** Whether the next attempt continues after this failure of the receiver. Otherwise it begins at the first byte. */
export function mayContinue(error: unknown, { isResumed, isApplied }: FrameState, storedBytes: number): boolean {
  const { code = '' } = error as { readonly code?: string };
  if (['full', 'ENOSPC', 'EDQUOT'].includes(code)) return false;
  if (isApplied || isInterruption(error)) return true;
  // If the frame is to blame, the programs fail again when it is resumed.
  return code === 'failed' && !isResumed && storedBytes > 0;
}

export class Receiver {
  readonly #context: Context;
  /** The stream that each volume is reading. */
  readonly #reading = new Map<string, Readable>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** A new attempt ends the former one, whose connection may never close. */
  #inTurn<T>(volume: string, work: () => Promise<T> | T): Promise<T> {
    this.#reading.get(volume)?.destroy(new KeeperError('conflict', 'another transfer has taken the place of this one'));
    return this.#context.inTurn(`receive ${volume}`, work);
  }

  received(volume: string, request: SendRequest): Promise<number> {
    return this.#inTurn(volume, () => new Incoming(this.#context.store, volume, request).receivedBytes);
  }

  receive(volume: string, request: ReceiveRequest, input: () => Readable): Promise<Snapshot> {
    const context = this.#context;
    const { meta, parent, offset = 0 } = request;
    return this.#inTurn(volume, async () => {
      const unpin = context.pin(volume, parent);
      try {
        const known = await context.inTurn(volume, () => {
          const found = context.store.find(volume, meta.id);
          if (found !== null && !found.damaged) return revived(context, volume, found);
          this.#check(volume, parent);
          return null;
        });
        if (known !== null) return known;
        const incoming = new Incoming(context.store, volume, { snapshot: meta.id, ...(parent && { parent }) });
        if (offset === 0) await incoming.restart();
        else if (offset !== incoming.receivedBytes)
          throw new KeeperError(
            'conflict',
            `this host has ${incoming.receivedBytes} bytes of the stream, not ${offset}`,
          );
        return await this.#read(volume, request, incoming, input());
      } finally {
        unpin();
      }
    });
  }

  #check(volume: string, parent: string | undefined): void {
    const { host, store } = this.#context;
    const obstacle = poolObstacle(host.root);
    if (obstacle !== null) throw new KeeperError('unsupported', `this host cannot receive snapshots: ${obstacle}`);
    if (parent === undefined) return;
    subvolumeOf(this.#context, volume, parent);
    if (store.get(volume, parent).damaged)
      throw new KeeperError('missing', `the snapshot ${parent} of ${volume} is damaged, and cannot be a parent`);
    if (store.get(volume, parent).firstId !== host.firstIdOf(appOf(volume)))
      throw new KeeperError('missing', `the snapshot ${parent} of ${volume} has other owners, and cannot be a parent`);
  }

  async #read(volume: string, request: ReceiveRequest, incoming: Incoming, stream: Readable): Promise<Snapshot> {
    const frames = new Frames(continued(incoming, stream));
    this.#reading.set(volume, stream);
    let state: FrameState = { isResumed: incoming.frameBytes > 0, isApplied: false };
    try {
      for (; ; state = { isResumed: false, isApplied: false }) {
        let frame = this.#stored(volume, incoming, frames.next());
        if (state.isResumed) {
          // A bad link may not last for as long as it takes to apply the stored bytes again.
          for await (const _ of frame);
          // After this, an interruption cannot cost the result.
          await frames.hasMore();
          frame = fileChunks(incoming);
        }
        const snapshot = await this.#apply(volume, request, incoming, frame, frames, state).finally(() =>
          frame.return(null),
        );
        if (snapshot === null) continue;
        await incoming.drop();
        return snapshot;
      }
    } catch (error) {
      if (error !== stream.errored && !mayContinue(error, state, incoming.frameBytes)) await incoming.drop();
      throw error;
    } finally {
      this.#reading.delete(volume);
      stream.destroy();
    }
  }

  /** Passes a frame on, and adds to its file what that lacks. */
  async *#stored(volume: string, incoming: Incoming, frame: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let known = incoming.frameBytes;
    const output = await open(incoming.frameFile, 'a', 0o600);
    try {
      for await (const chunk of this.#context.bounded(volume, frame)) {
        if (known < chunk.length) await output.appendFile(chunk.subarray(known));
        known = Math.max(0, known - chunk.length);
        yield chunk;
      }
    } finally {
      await output.close();
    }
  }

  /** Null: more frames follow. */
  #apply(
    volume: string,
    request: ReceiveRequest,
    incoming: Incoming,
    frame: AsyncIterable<Buffer>,
    frames: Frames,
    state: FrameState,
  ): Promise<Snapshot | null> {
    const context = this.#context;
    return context.store.withWork(async (work) => {
      const progress = await applyFrame(context, { volume, request, work, applied: incoming.applied() }, frame);
      if ((await frames.hasMore()) !== (progress !== null))
        refuse(progress === null ? 'it continues after its end' : 'it is incomplete');
      state.isApplied = true;
      const offset = incoming.receivedBytes;
      // The sync would write it to the disk. After a failure in between, the frame is fetched again.
      truncateSync(incoming.frameFile);
      await syncDisk(work);
      if (progress === null)
        return context.inTurn(volume, () =>
          this.#add(volume, work, arrived(context, volume, request.meta, 'subvolume')),
        );
      await incoming.advance(offset, join(work, 'data'), progress);
      return null;
    });
  }

  async #add(volume: string, work: string, snapshot: Snapshot): Promise<Snapshot> {
    const { store } = this.#context;
    const present = store.find(volume, snapshot.id);
    if (present === null) return store.add(volume, work, snapshot);
    if (!present.damaged) return present;
    return store.withWork(async (discarded) => {
      renameSync(store.path(volume, snapshot.id), discarded);
      return store.add(volume, work, { ...snapshot, marks: present.marks, holds: present.holds });
    });
  }
}

async function* fileChunks({ frameBytes, frameFile }: Incoming): AsyncGenerator<Buffer> {
  if (frameBytes > 0) yield* createReadStream(frameFile, { end: frameBytes - 1 });
}

/** The stream from the start of its first frame that is not applied. */
async function* continued(incoming: Incoming, stream: Readable): AsyncGenerator<Buffer> {
  yield* fileChunks(incoming);
  yield* stream;
}
