// Captures the volumes of an app at one moment, because its programs may write to several.
import { createReadStream, createWriteStream, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { addAbortSignal, type Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Exported, KeeperList } from '../../apps/storage/model/keeper-api.ts';
import type { BackupContext } from './context.ts';
import type { Task } from './plan.ts';
import { proveAccess } from './repository.ts';
import type { Writer } from './save-state.ts';

export type Source = { readonly atMs: number } & ({ readonly snapshot: string } | { readonly exported: Exported });

const holdOwner = 'backup';
/** In addition to the time that a program gets to stop. */
const stopMarginMs = 30_000;
/** A local copy must leave this much of the disk. */
const spareBytes = 2 ** 30;

/** Volumes with snapshots cause no interruption. For the others, the keeper stops the containers. */
export class Sources {
  /** Set once containers were stopped. */
  hasStopped = false;
  readonly #context: BackupContext;
  readonly #tasks: readonly Task[];
  readonly #onStop: () => Promise<void>;
  readonly #ends: (() => unknown)[] = [];
  #revoked: AbortSignal | undefined;
  #taken: Promise<ReadonlyMap<string, Source>> | null = null;

  constructor(context: BackupContext, tasks: readonly Task[], onStop: () => Promise<void>) {
    this.#onStop = onStop;
    this.#context = context;
    this.#tasks = tasks;
  }

  /** Why the scheduler has ended the stop early. That explains the failure of the streams. */
  get revocation(): unknown {
    return this.#revoked?.reason;
  }

  /** The first call captures all volumes. */
  async of(volume: string, writer: Writer): Promise<Source> {
    this.#taken ??= this.#take(writer);
    return (await this.#taken).get(volume) as Source;
  }

  async end(): Promise<void> {
    for (const end of this.#ends.splice(0).reverse()) await Promise.allSettled([end()]);
  }

  async #take(writer: Writer): Promise<ReadonlyMap<string, Source>> {
    const { keeper } = this.#context;
    const { volumes } = await keeper.list();
    for (const { name, volume } of this.#tasks) {
      const found = volumes[name]?.live?.identity;
      if (found == null || found.id !== volume?.id || found.generation < volume.generation)
        throw new Error(`the folder of ${name} on this host is not the current one`);
    }
    const names = this.#tasks.map(({ name }) => name);
    const plain = names.filter((name) => volumes[name]?.live?.obstacle !== null);
    const able = names.filter((name) => !plain.includes(name));
    const exported = plain.length === 0 ? [] : await this.#exportStopped(plain, writer);
    const atMs = Date.now();
    this.#ends.push(() => Promise.all(able.map((name) => keeper.release(name, holdOwner))));
    const taken = able.length === 0 ? [] : await keeper.snapshot(able, { reason: 'backup', hold: holdOwner });
    const copies = hasRoom(writer.workDir, plain, volumes) ? await this.#copy(exported, writer.workDir) : exported;
    return new Map<string, Source>([
      ...taken.map(({ id }, index) => [able[index] as string, { atMs, snapshot: id }] as const),
      ...copies.map((each, index) => [plain[index] as string, { atMs, exported: each }] as const),
    ]);
  }

  async #exportStopped(volumes: readonly string[], { restic, cluster }: Writer): Promise<readonly Exported[]> {
    const { keeper, stops } = this.#context;
    // A repository that is locked or full must not cost an interruption.
    await proveAccess(restic, cluster);
    const stop = await stops.obtain(
      dirname(volumes[0] ?? ''),
      volumes.map((name) => basename(name)),
    );
    const suspension = await keeper
      .suspend(volumes, { containers: stop.containers, by: 'backup' })
      .catch((error: unknown) => {
        stop.end();
        throw error;
      });
    [this.hasStopped, this.#revoked] = [stop.containers.length > 0, stop.revoked];
    const resume = (): void => void suspension.destroy();
    const resumed = closeOf(addAbortSignal(stop.revoked, suspension)).then(stop.end);
    const asked = volumes.map((name) => keeper.export(name, { suspended: true, waitMs: stop.stopMs + stopMarginMs }));
    Promise.all(asked.map(async (each) => closeOf((await each).stream))).then(resume, resume);
    this.#ends.push(async () => {
      resume();
      for (const each of await Promise.allSettled(asked)) if (each.status === 'fulfilled') each.value.stream.destroy();
      await resumed;
    });
    return (await Promise.all([Promise.all(asked), this.#onStop()]))[0];
  }

  /** The interruption then does not depend on the network. */
  async #copy(exported: readonly Exported[], workDir: string): Promise<readonly Exported[]> {
    const dir = mkdtempSync(join(workDir, 'tmp', 'volumes-'));
    this.#ends.push(() => rmSync(dir, { recursive: true, force: true }));
    const copies: Exported[] = [];
    for (const [index, { meta, stream }] of exported.entries()) {
      const file = join(dir, `${index}.tar`);
      await pipeline(stream, createWriteStream(file, { mode: 0o600 }));
      const copy = createReadStream(file).on('error', () => {});
      this.#ends.push(() => copy.destroy());
      copies.push({ meta, stream: copy });
    }
    return copies;
  }
}

/** Never rejects, because reading the stream throws its error. */
function closeOf(stream: Readable): Promise<unknown> {
  return new Promise((resolve) => stream.on('error', resolve).on('close', resolve));
}

function hasRoom(dir: string, names: readonly string[], volumes: KeeperList['volumes']): boolean {
  const { bavail, bsize } = statfsSync(dir);
  const bytes = names.reduce((sum, name) => sum + (volumes[name]?.live?.bytes ?? Number.POSITIVE_INFINITY), 0);
  return bavail * bsize > 2 * bytes + spareBytes;
}
