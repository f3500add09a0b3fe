// Captures the volumes of an app at one moment, because its programs may write to several.
import { createReadStream, createWriteStream, lstatSync, mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { lockPathOf } from '../../../lithos/volumes/pool.ts';
import { usualStopMs } from '../../model/release.ts';
import { type AppState, containerName, specOf, volumesOf } from '../../model/state.ts';
import type { Exported, KeeperList } from '../pool/api.ts';
import type { BackupContext } from './context.ts';
import type { Task } from './plan.ts';
import { proveAccess } from './repository.ts';
import type { Writer } from './save-state.ts';

/** The task cannot run now, and nothing is wrong. */
export class MustWait extends Error {}

export type Source = { readonly atMs: number } & ({ readonly snapshot: string } | { readonly exported: Exported });

const holdOwner = 'backup';
const lookMs = 50;
/** In addition to the time that a program gets to stop. */
const stopMarginMs = 30_000;
/** A local copy must leave this much of the disk. */
const spareBytes = 2 ** 30;

/**
 * Volumes with snapshots cause no interruption. For the others, the keeper's lock keeps the containers from starting
 * again, so they return by themselves if the agent dies.
 */
export class Sources {
  /** Set once containers were stopped. */
  hasStopped = false;
  readonly #context: BackupContext;
  readonly #tasks: readonly Task[];
  readonly #ends: (() => unknown)[] = [];
  #taken: Promise<ReadonlyMap<string, Source>> | null = null;

  constructor(context: BackupContext, tasks: readonly Task[]) {
    this.#context = context;
    this.#tasks = tasks;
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
    const { keeper, tree, state, settings } = this.#context;
    // A repository that is locked or full must not cost an interruption.
    await proveAccess(restic, cluster);
    const app = state()?.apps[volumes[0]?.split('/')[0] ?? ''];
    const { containers, stopMs } = app === undefined ? { containers: [], stopMs: 0 } : usersOf(app, volumes);
    const asked = volumes.map((name) => keeper.export(name, { waitMs: stopMs + stopMarginMs }));
    let isSettled = false;
    const settled = Promise.allSettled(asked).finally(() => {
      isSettled = true;
    });
    const ended = asked.map(async (each) => {
      // Reading the stream throws its error.
      const { stream } = await each;
      await new Promise((resolve) => stream.on('error', resolve).on('close', resolve));
    });
    // access(2), and so existsSync, ignores the capability with which the agent enters the folder of the app.
    const isLocked = (name: string): boolean =>
      lstatSync(lockPathOf(join(settings()?.volumes ?? '', name)), { throwIfNoEntry: false }) !== undefined;
    const released = Promise.allSettled(ended).then(async () => {
      for (let tries = 0; tries < 100 && volumes.some(isLocked); tries++) await sleep(lookMs);
      // Their refused starts have lengthened the pause before the next one.
      for (const { name, phase } of this.hasStopped ? (await tree().status()).containers : [])
        if (containers.includes(name) && phase === 'waiting') await tree().restart(name, 'backup');
    });
    released.catch(() => {});
    this.#ends.push(async () => {
      for (const each of await settled) if (each.status === 'fulfilled') each.value.stream.destroy();
      await released;
    });
    while (!isSettled && !volumes.every(isLocked)) await sleep(lookMs);
    if (!isSettled) {
      this.hasStopped = containers.length > 0;
      await Promise.all(containers.map((name) => tree().restart(name, 'backup')));
    }
    return Promise.all(asked);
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

/** Throws MustWait if a stop would break a job or an update. */
export function usersOf(
  app: AppState,
  volumes: readonly string[],
): { readonly containers: readonly string[]; readonly stopMs: number } {
  const users = Object.entries(app.instances).filter(
    ([, instance]) =>
      !instance.finished &&
      instance.result === undefined &&
      volumesOf(app, instance).some((name) => volumes.includes(`${app.name}/${name}`)),
  );
  const busy = users.find(([, { kind }]) => kind !== undefined)?.[1].process;
  if (busy !== undefined || app.updates[0]?.outcome === 'running')
    throw new MustWait(`a backup without snapshots needs a stop, and ${busy ?? 'an update'} is running`);
  const times = users.map(([, { release, process }]) => specOf(app, release)?.processes[process]?.stopWithinMs ?? 0);
  return { containers: users.map(([name]) => containerName(app.name, name)), stopMs: Math.max(usualStopMs, ...times) };
}

function hasRoom(dir: string, names: readonly string[], volumes: KeeperList['volumes']): boolean {
  const { bavail, bsize } = statfsSync(dir);
  const bytes = names.reduce((sum, name) => sum + (volumes[name]?.live?.bytes ?? Number.POSITIVE_INFINITY), 0);
  return bavail * bsize > 2 * bytes + spareBytes;
}
