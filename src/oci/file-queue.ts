// Creates small files in the thread pool, while the archive is read further.
import { closeSync, openSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { toBytes } from '../base/byte-text.ts';
import { createFiles, type NativeEntry } from '../native/sync.ts';

export const maxQueuedBytes = 1024 * 1024;
const maxFilesOfBatch = 256;
/** One thread of the pool stays free for reading and decompressing. */
const maxBatches = Math.min(3, availableParallelism());

/** The files appear at any time and in any order until `drain` ends. Nothing else may use their paths meanwhile. */
export class FileQueue {
  readonly #root: string;
  readonly #keepsOwners: boolean;
  readonly #losses: { owners: number };
  readonly #running: Promise<void>[] = [];
  #files: NativeEntry[] = [];
  /** A new buffer for each batch would cause many full garbage collections. */
  readonly #unused: Buffer[] = [];
  #contents: Buffer | undefined;
  #bytes = 0;

  constructor(root: string, keepsOwners: boolean, losses: { owners: number }) {
    this.#root = join(root, '/');
    this.#keepsOwners = keepsOwners;
    this.#losses = losses;
  }

  /**
   * `path` is a free path on the host, without links below the root. The content has up to `maxQueuedBytes`. True: call `send`
   * before the next file.
   */
  add(path: string, { mode, uid, gid, mtime }: Omit<NativeEntry, 'path'>, content: readonly Buffer[]): boolean {
    const size = content.reduce((sum, { length }) => sum + length, 0);
    this.#files.push({ path: toBytes(path.slice(this.#root.length - 1)), mode, uid, gid, mtime, size });
    this.#contents ??= this.#unused.pop() ?? Buffer.allocUnsafeSlow(2 * maxQueuedBytes);
    for (const part of content) this.#bytes += part.copy(this.#contents, this.#bytes);
    return this.#bytes >= maxQueuedBytes || this.#files.length >= maxFilesOfBatch;
  }

  /** Starts the added files. Throws the failure of earlier ones. */
  async send(): Promise<void> {
    if (this.#running.length >= maxBatches) await this.#running.shift();
    if (this.#contents === undefined) return;
    const batch = this.#create(this.#files, this.#contents);
    batch.catch(() => {}); // reported when it is awaited
    this.#running.push(batch);
    [this.#files, this.#contents, this.#bytes] = [[], undefined, 0];
  }

  async drain(): Promise<void> {
    await this.send();
    while (this.#running.length > 0) await this.#running.shift();
  }

  /** After a failure: resolves when nothing writes to the root anymore. */
  async abandon(): Promise<void> {
    await Promise.allSettled(this.#running.splice(0));
  }

  async #create(files: readonly NativeEntry[], contents: Buffer): Promise<void> {
    const root = openSync(this.#root, 'r');
    const result = await createFiles(root, files, contents, this.#keepsOwners).finally(() => closeSync(root));
    this.#unused.push(contents);
    if (typeof result === 'number') this.#losses.owners += result;
    else {
      const { code, message, subject } = result;
      throw Object.assign(new Error(`${code}: ${message}`), { code, path: join(this.#root, subject) });
    }
  }
}
