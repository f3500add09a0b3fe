// Tells which volumes are being written, by fanotify(7) for the pool and inotify(7) for the logs outside it.
// This is only a hint: writes through mmap(2) cause no event, and `unchangedOf` decides whether a volume has changed.
import { close, readSync } from 'node:fs';
import { PassThrough, type Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { containerAddon, isFailure, must } from '../../../native/container.ts';
import { KeeperError } from '../model/keeper-api.ts';
import { describeSubvolume } from './btrfs.ts';
import type { Context } from './context.ts';
import { outsideLog } from './log/outside.ts';

/** The kernel merges the events of a file while nobody reads them, so a busy writer wakes the keeper only this often. */
const pauseMs = 100;
const bufferBytes = 2 ** 16;

interface Source {
  readonly fd: number;
  /** By the key of their events. */
  readonly volumes: ReadonlyMap<number, string>;
  /** Reads the event at the start of the buffer. A key of null means that events were lost. */
  eventOf(bytes: Buffer): { readonly length: number; readonly key: number | null };
}

/** The key is the id of the subvolume, which is the second field in a file handle of btrfs. */
function poolEventOf(bytes: Buffer): ReturnType<Source['eventOf']> {
  const [length, keyAt] = [bytes.readUInt32LE(0), 52];
  return { length, key: length < keyAt + 8 ? null : Number(bytes.readBigUInt64LE(keyAt)) };
}

function logEventOf(bytes: Buffer): ReturnType<Source['eventOf']> {
  const watch = bytes.readInt32LE(0);
  return { length: 16 + bytes.readUInt32LE(12), key: watch < 0 ? null : watch };
}

/** Returns 0 if no event waits. */
function readEvents(fd: number, buffer: Buffer): number {
  try {
    return readSync(fd, buffer);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return 0;
    throw error;
  }
}

function writtenIn({ fd, volumes, eventOf }: Source, buffer: Buffer): ReadonlySet<string> {
  const keys = new Set<number | null>();
  for (let isFull = true; isFull;) {
    const count = readEvents(fd, buffer);
    for (let at = 0; at < count;) {
      const { length, key } = eventOf(buffer.subarray(at));
      keys.add(key);
      at += length;
    }
    // Reading until the queue is empty might never end beside a fast writer.
    isFull = count > buffer.length / 2;
  }
  return new Set([...volumes].flatMap(([key, volume]) => (keys.has(key) || keys.has(null) ? volume : [])));
}

async function report(source: Source, output: PassThrough): Promise<void> {
  const buffer = Buffer.alloc(bufferBytes);
  while (!output.destroyed) {
    // A reader that hangs must not fill the memory.
    if (!output.writableNeedDrain) for (const volume of writtenIn(source, buffer)) output.write(`${volume}\n`);
    await sleep(pauseMs, undefined, { ref: false });
    if (!output.destroyed) await must(containerAddon().waitReadable(source.fd));
  }
}

export async function watch(context: Context, volumes: readonly string[]): Promise<Readable> {
  const { root } = context.host;
  const [subvolumes, logs] = [new Map<number, string>(), new Map<string, string>()];
  for (const volume of volumes) {
    const { id, uuid } = await describeSubvolume(context.live(volume));
    const log = outsideLog(root, uuid);
    subvolumes.set(id, volume);
    if (log !== null) logs.set(log, volume);
  }
  const output = new PassThrough();
  const follow = (source: Source): void => {
    output.on('close', () => close(source.fd, () => {}));
    report(source, output).catch((error) => output.destroy(error));
  };
  const fd = containerAddon().watchFileSystem(root);
  // The kernel refuses a folder in a subvolume other than the top one, and limits the number of watchers.
  if (isFailure(fd)) throw new KeeperError(fd.code === 'EMFILE' ? 'failed' : 'unsupported', fd.message);
  follow({ fd, volumes: subvolumes, eventOf: poolEventOf });
  if (logs.size === 0) return output;
  const folders = containerAddon().watchFolders([...logs.keys()]);
  if (isFailure(folders)) context.host.log(folders.message);
  else {
    const byWatch = new Map([...logs.values()].map((volume, index) => [folders.watches[index] as number, volume]));
    follow({ fd: folders.fd, volumes: byWatch, eventOf: logEventOf });
  }
  return output;
}
