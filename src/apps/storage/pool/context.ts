// What the operations of a keeper share.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { KeyedQueue } from '../../../base/keyed-queue.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { noteStreamed } from '../../../base/stream-buffers.ts';
import { KeeperError, type SuspendRequest } from '../model/keeper-api.ts';
import { Archive } from './log/archive.ts';
import { growIfNeeded, spaceOf } from './pool.ts';
import { floorBytes } from './space.ts';
import { Store } from './store.ts';

export interface KeeperHost {
  /** Has APP/VOLUME. */
  readonly root: string;
  /** For small temporary files, outside the pool. */
  readonly runtimeDir: string;
  readonly machineId: string;
  /** The size of the frames that this host sends, before compression. */
  readonly frameBytes?: number | undefined;
  /** The id that root of the app has on this host. The range is reserved from then on. */
  firstIdOf(app: string): number;
  /** Whether a container has the volume. Rejects if that is not known. */
  isBusy(volume: string): Promise<boolean>;
  /** The cgroups of version 2 of the containers that have one of the volumes. Null: one has none, or that is unknown. */
  cgroupsOf(volumes: readonly string[]): Promise<readonly string[] | null>;
  /** The names of the running containers that have the volume. */
  containersOf(volume: string): Promise<readonly string[]>;
  /** Ends those of the containers that run. lithos starts each again, and repeats that while one of its volumes is locked. */
  restart(request: SuspendRequest): Promise<void>;
  /** Starts those of the containers that wait for their next attempt. */
  startWaiting(request: SuspendRequest): Promise<void>;
  nowMs(): number;
  log(text: string): void;
}

export function appOf(volume: string): string {
  return volume.slice(0, volume.indexOf('/'));
}

/** In the queue, the key of a volume guards its folder and its snapshots. */
export class Context extends KeyedQueue {
  readonly host: KeeperHost;
  readonly store: Store;
  readonly archive: Archive;
  /** By volume: when its archive has last lost segments for lack of space. */
  readonly shortened = new Map<string, number>();
  /** Names this process in the lineage of snapshots. A host that boots from an earlier disk cannot repeat it. */
  readonly branch = randomBytes(4).toString('hex');
  /** By volume. A signal aborts when its suspension ends. */
  readonly suspensions = new Map<string, AbortSignal>();
  /** `VOLUME/ID` of the snapshots that streams are using, once for each stream. */
  readonly #pins: string[] = [];

  constructor(host: KeeperHost) {
    super();
    this.host = host;
    this.store = new Store(host.root);
    this.archive = new Archive(this.store.folder);
  }

  live(volume: string): string {
    return join(this.host.root, volume);
  }

  /** The snapshots stay until the returned function is called. */
  pin(volume: string, ...ids: readonly (string | undefined)[]): () => void {
    const keys = ids.flatMap((id) => (id === undefined ? [] : `${volume}/${id}`));
    this.#pins.push(...keys);
    return () => {
      for (const key of keys.splice(0)) this.#pins.splice(this.#pins.indexOf(key), 1);
    };
  }

  /** Without `id`: whether any snapshot of the volume is. */
  isPinned(volume: string, id?: string): boolean {
    return this.#pins.some((key) => (id === undefined ? key.startsWith(`${volume}/`) : key === `${volume}/${id}`));
  }

  grow(): Promise<void> {
    return this.inTurn('growth', async () => {
      const bytes = await growIfNeeded(this.host.root);
      if (bytes > 0) this.host.log(`the pool has grown by ${formatBytes(bytes)}`);
    });
  }

  /** Refuses to write that much if it would take the space that is left to the programs. */
  async requireRoom(volume: string, bytes = 0): Promise<void> {
    const hasRoom = (space = spaceOf(this.host.root)): boolean => space.freeBytes - bytes >= floorBytes(space);
    if (!hasRoom()) await this.grow();
    if (!hasRoom()) throw new KeeperError('full', `${this.host.root} has no room for ${volume}; free space on it`);
  }

  /** Passes a stream on while the disk has room for it, and while it is within twice the limit of the volume. `before` counts its earlier parts. */
  async *bounded(volume: string, chunks: AsyncIterable<Buffer>, before = 0): AsyncGenerator<Buffer> {
    const { limitBytes = Number.POSITIVE_INFINITY } = this.store.notes(volume);
    // A check reads several files of the kernel, and the floor is many times this size.
    const checkEveryBytes = 4 * 2 ** 20;
    let [bytes, checkAt] = [before, 0];
    for await (const chunk of chunks) {
      bytes += chunk.length;
      noteStreamed(chunk.length);
      // The headers of small files can be as large as their content.
      if (bytes > 2 * limitBytes + 2 ** 20)
        throw new KeeperError('full', `the stream is too large for the limit of ${volume}, ${formatBytes(limitBytes)}`);
      if (bytes >= checkAt) {
        checkAt = bytes + checkEveryBytes;
        await this.requireRoom(volume);
      }
      yield chunk;
    }
  }
}
