// Restarts databases to move their logs, on request and when `place.ts` says so.
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskOf } from '../../../../base/disk-budget.ts';
import { errorText } from '../../../../base/error-text.ts';
import { formatBytes } from '../../../../base/quantities.ts';
import { lockPathOf, logsFolderOf, poolFolderOf, unmountedProblem } from '../../../../lithos/volumes/pool.ts';
import { isVolumeName, KeeperError } from '../../model/keeper-api.ts';
import type { LiveLog, ReturnCause } from '../../model/log-api.ts';
import { liftLimit } from '../btrfs.ts';
import type { Context } from '../context.ts';
import { applyLimit } from '../limits.ts';
import { untilUnused } from '../live.ts';
import { growthLeft, readPoolSettings, spaceOf } from '../pool.ts';
import { volumesBelow } from '../store.ts';
import { suspend } from '../suspend.ts';
import { dataFolderIn, folderState } from './files.ts';
import { loggedIdentity } from './history.ts';
import { moveIn, moveOut } from './move.ts';
import { foldersOfApps, logMountsIn, outsideLogOf, outsideLogs, sweepLogs } from './outside.ts';
import { isFull, isInReserve, moveObstacle, type Room, returnCause } from './place.ts';
import { unmirroredBytes } from './whole.ts';

/** A database has two minutes to stop. */
const stopMs = 150_000;
/** Each attempt to move a log restarts its database. */
const retryMs = 3_600_000;
/** For an attempt that has stopped nothing, or whose database cannot run anyway. */
const soonMs = 15_000;
/** A backup or an export may have the volume. */
const lockedMs = 15 * 60_000;

const causeTexts: Readonly<Record<ReturnCause, string>> = {
  disk: 'the disk of the host is nearly full',
  mirror: 'the pool is nearly full',
  limit: 'it has outgrown the limit of the volume',
  returned: '"stellwerk pool return-logs" has asked for that',
};

export function strayText(log: string): string {
  return `${log} has the log of a database that is not in the pool; delete it unless you will restore the former pool file`;
}

interface Failure {
  readonly atMs: number;
  readonly hasStopped: boolean;
}

export class Mover {
  readonly #context: Context;
  /** These maps are by volume. An old copy counts as one. */
  readonly #failures = new Map<string, Failure>();
  readonly #problems = new Map<string, string>();
  /** The least size of each log since the disk has entered its reserve. */
  readonly #leastBytes = new Map<string, number>();

  constructor(context: Context) {
    this.#context = context;
  }

  #room(): Room {
    const { root } = this.#context.host;
    const kind = readPoolSettings(root)?.kind ?? 'btrfs';
    const disk = diskOf([logsFolderOf(root), poolFolderOf(root)].find((each) => existsSync(each)) ?? root);
    return { disk, pool: { kind, ...spaceOf(root), growthBytes: growthLeft(root) } };
  }

  #isRecent(atMs: number | undefined, ms: number): boolean {
    return atMs !== undefined && Math.abs(this.#context.host.nowMs() - atMs) < ms;
  }

  /** Why a log that is in the pool stays there, or null. */
  obstacleOf(volume: string, bytes: number): NonNullable<LiveLog['obstacle']> | null {
    const { limitBytes, logReturnedAtMs } = this.#context.store.notes(volume);
    const obstacle = moveObstacle(this.#room(), { bytes, limitBytes });
    if (obstacle !== null) return obstacle;
    if (this.#isRecent(logReturnedAtMs, retryMs)) return 'returned';
    return this.#isRecent(this.#failures.get(volume)?.atMs, retryMs) ? 'failed' : null;
  }

  /** Set while a log should return, and cannot. */
  problemOf(volume: string): string | undefined {
    return this.#problems.get(volume);
  }

  async moveOut(volume: string, containers: readonly string[]): Promise<void> {
    const { host, store } = this.#context;
    await this.#whileStopped(volume, containers, async () => {
      // While the database stopped, `returnAll` may have reported that all logs are in the pool.
      if (this.#isRecent(store.notes(volume).logReturnedAtMs, retryMs))
        throw new KeeperError('conflict', 'the logs have just been returned to the pool');
      await moveOut(host.root, this.#context.live(volume));
    }).catch((error) => {
      host.log(`${volume}: its log cannot be moved: ${errorText(error)}`);
      throw error;
    });
    host.log(`${volume}: its log is now outside the pool`);
  }

  async #whileStopped(volume: string, containers: readonly string[], work: () => Promise<void>): Promise<void> {
    const context = this.#context;
    const suspension = await suspend(context, [volume], { containers, by: 'keeper' });
    try {
      await untilUnused(context, volume, stopMs);
      await context.inTurn(volume, () => context.inTurn('logs', work));
    } catch (error) {
      this.#failures.set(volume, { atMs: context.host.nowMs(), hasStopped: true });
      throw error;
    } finally {
      suspension.destroy();
    }
  }

  /** `cause` is null for a log that no database uses. */
  async #moveIn(volume: string, cause: ReturnCause | null): Promise<void> {
    const context = this.#context;
    const [{ host, store }, path] = [context, context.live(volume)];
    const log = await outsideLogOf(host.root, path);
    if (log === null) return;
    await context.grow().catch(() => {});
    const [bytes, { freeBytes }] = [await unmirroredBytes(path, log), spaceOf(host.root)];
    if (bytes > freeBytes)
      throw new KeeperError('full', `it needs ${formatBytes(bytes)}, and the pool has ${formatBytes(freeBytes)} free`);
    if (!isVolumeName(volume)) await context.inTurn('logs', () => moveIn(host.root, path));
    else
      await this.#whileStopped(volume, await host.containersOf(volume), async () => {
        if (cause === 'returned') store.note(volume, { logReturnedAtMs: host.nowMs() });
        // The limit is to stop the writes of the database, not the return of what it has written.
        const hasLimit = store.notes(volume).limitBytes !== undefined;
        if (hasLimit) await liftLimit(path);
        await moveIn(host.root, path).finally(() => hasLimit && applyLimit(context, volume));
      });
    this.#failures.delete(volume);
    this.#problems.delete(volume);
    host.log(`${volume}: its log is in the pool again${cause === null ? '' : `, because ${causeTexts[cause]}`}`);
  }

  /** Returns the logs to the pool that need it. Call it often. */
  async recall(): Promise<void> {
    const context = this.#context;
    const { host, store } = context;
    const hasLogs = outsideLogs(host.root).length > 0 && unmountedProblem(host.root) === null;
    const points = new Map(
      (hasLogs ? logMountsIn(host.root, host.root) : []).map((point) => {
        return [relative(realpathSync(host.root), point).split('/', 2).join('/'), point] as const;
      }),
    );
    for (const map of [this.#problems, this.#leastBytes])
      for (const volume of map.keys()) if (!points.has(volume)) map.delete(volume);
    for (const [volume, point] of points) {
      // The folders of removed apps are in the store.
      if (volume.startsWith('.')) continue;
      const [room, { limitBytes }] = [this.#room(), store.notes(volume)];
      const bytes = limitBytes !== undefined || isInReserve(room.disk) ? folderState(point).bytes : 0;
      const leastBytes = Math.min(bytes, this.#leastBytes.get(volume) ?? bytes);
      if (isInReserve(room.disk)) this.#leastBytes.set(volume, leastBytes);
      else this.#leastBytes.delete(volume);
      const cause = returnCause(room, { bytes, limitBytes }, bytes - leastBytes);
      if (cause === null) this.#problems.delete(volume);
      const isEmptied = (): boolean => dataFolderIn(context.live(volume)) === null && readdirSync(point).length === 0;
      if (cause === null && isVolumeName(volume) && !isEmptied()) continue;
      const failure = this.#failures.get(volume);
      if (this.#isRecent(failure?.atMs, failure?.hasStopped && !isFull(room.disk) ? retryMs : soonMs)) continue;
      await this.#moveIn(volume, cause).catch((error: unknown) => {
        if (this.#failures.get(volume) === failure)
          this.#failures.set(volume, { atMs: host.nowMs(), hasStopped: false });
        const reason = cause === null ? '' : `, although ${causeTexts[cause]}`;
        const problem = `its log cannot return to the pool${reason}: ${errorText(error)}`;
        if (!this.#problems.has(volume)) host.log(`${volume}: ${problem}`);
        this.#problems.set(volume, problem);
      });
    }
  }

  /** Returns a text for each log that stays outside. */
  async returnAll(): Promise<readonly string[]> {
    const context = this.#context;
    const { host, store } = context;
    // A database that starts meanwhile must not move its log out.
    for (const volume of volumesBelow(host.root).filter((each) => loggedIdentity(context, each) !== null))
      await context.inTurn(volume, () => store.note(volume, { logReturnedAtMs: host.nowMs() }));
    const [failures, endMs] = [[] as string[], performance.now() + lockedMs];
    for (const path of foldersOfApps(host.root)) {
      const volume = relative(host.root, path);
      try {
        if ((await outsideLogOf(host.root, path)) === null) continue;
        while (existsSync(lockPathOf(path)) && performance.now() < endMs) await sleep(100);
        await this.#moveIn(volume, 'returned');
      } catch (error) {
        failures.push(`${volume}: ${errorText(error)}`);
      }
    }
    if (failures.length > 0) return failures;
    const strays = await context.inTurn('logs', () => sweepLogs(host.root));
    const left = outsideLogs(host.root).map((uuid) => join(logsFolderOf(host.root), uuid));
    return left.map((log) => (strays.includes(log) ? strayText(log) : log));
  }
}
