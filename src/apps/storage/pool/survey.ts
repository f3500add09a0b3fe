// Answers `list`.

import { formatBytes } from '../../../base/quantities.ts';
import { unmountedProblem } from '../../../lithos/volumes/pool.ts';
import { inspectVolume } from '../../../lithos/volumes/record.ts';
import type { KeeperList, KeptVolume, LiveFolder, PoolState } from '../model/keeper-api.ts';
import type { Context } from './context.ts';
import { earlyDeletions } from './early-deletions.ts';
import { isLow, type Relief } from './give-way.ts';
import type { Inspector } from './inspector.ts';
import { chargedBytesOf } from './limits.ts';
import { keptLogOf } from './log/history.ts';
import type { Logs } from './log/logs.ts';
import { poolFileOf, poolState, readPoolSettings } from './pool.ts';
import { run } from './programs.ts';
import type { Scrubber } from './scrub.ts';
import { growthUnit } from './space.ts';
import { volumesBelow } from './store.ts';
import { lastOf, obstacleOf, staysPlain, unchangedOf } from './take.ts';
import type { Upkeep } from './upkeep.ts';

const measureEveryMs = 60_000;
const chargeEveryMs = 5_000;

interface Size {
  bytes: number | null;
  dueMs: number;
  /** The snapshot that had the same files when they were measured. */
  sameAs: string | null;
}

export function surveyor(
  context: Context,
  upkeep: Upkeep,
  relief: Relief,
  inspector: Inspector,
  scrubber: Scrubber,
  logs: Logs,
): () => Promise<KeeperList> {
  const { store, host } = context;
  const sizes = new Map<string, Size>();

  /** Measures in the background, one volume at a time. */
  function bytesOf(volume: string, sameAs: string | null): number | null {
    const size = sizes.get(volume) ?? { bytes: null, dueMs: 0, sameAs: null };
    sizes.set(volume, size);
    if (performance.now() < size.dueMs || (sameAs !== null && sameAs === size.sameAs)) return size.bytes;
    size.dueMs = Number.POSITIVE_INFINITY;
    void context.inTurn('sizes', async () => {
      // Programs delete files meanwhile, which du(1) reports as errors.
      const output = await run('sh', '-c', 'nice du -sxB1 "$1" || true', 'sh', context.live(volume)).catch(() => '');
      Object.assign(
        size,
        { dueMs: performance.now() + measureEveryMs },
        output !== '' && { bytes: Number.parseInt(output, 10), sameAs },
      );
    });
    return size.bytes;
  }

  const charges = new Map<string, { readonly bytes: number | null; readonly atMs: number; readonly key: string }>();

  /** Reads the quota group again only if the volume may have changed. */
  async function charge(volume: string, isUnchanged: boolean): Promise<void> {
    const { limitBytes, last } = store.notes(volume);
    if (limitBytes === undefined) return void charges.delete(volume);
    const [known, key] = [charges.get(volume), isUnchanged ? `${last?.id} ${limitBytes}` : ''];
    // A new quota group is empty until the kernel has scanned the volume.
    const isSettled = key !== '' && key === known?.key && (known.bytes ?? 0) >= (sizes.get(volume)?.bytes ?? 0) / 2;
    if (isSettled || (known !== undefined && Math.abs(host.nowMs() - known.atMs) < chargeEveryMs)) return;
    charges.set(volume, { bytes: await chargedBytesOf(context.live(volume)), atMs: host.nowMs(), key });
  }

  function withHealth(pool: PoolState): PoolState {
    if (pool.obstacle === null) return { ...pool, health: scrubber.health() };
    if (unmountedProblem(host.root) === null) return pool;
    const settings = readPoolSettings(host.root);
    return { ...pool, unmounted: settings?.kind === 'device' ? settings.device : poolFileOf(host.root) };
  }

  return async () => {
    const checkedAtMs = host.nowMs();
    const obstacles = new Map(volumesBelow(host.root).map((volume) => [volume, obstacleOf(context, volume)]));
    const unchanged = await unchangedOf(
      context,
      [...obstacles.keys()].filter((volume) => obstacles.get(volume) === null),
    );
    // A new snapshot must not hide the damage that it has inherited. The next call repeats what fails.
    for (const volume of volumesBelow(store.folder)) await inspector.follow(volume).catch(() => {});
    for (const volume of sizes.keys()) if (!obstacles.has(volume)) sizes.delete(volume);
    for (const volume of charges.keys()) if (obstacles.get(volume) !== null) charges.delete(volume);
    for (const [volume, obstacle] of obstacles) if (obstacle === null) await charge(volume, unchanged.includes(volume));
    const liveOf = (volume: string): LiveFolder | null => {
      const [obstacle, copy] = [obstacles.get(volume), inspectVolume(context.live(volume))];
      if (obstacle === undefined || copy === null || copy.state === 'missing') return null;
      const { id, generation } = copy;
      const [last, changed] = [lastOf(context, volume)?.id ?? null, !unchanged.includes(volume)];
      const identity = id === undefined || generation === undefined ? null : { id, generation };
      const [bytes, chargedBytes = null] = [bytesOf(volume, changed ? null : last), charges.get(volume)?.bytes];
      const isConvertible = obstacle !== null && !staysPlain(context.live(volume));
      return {
        identity,
        obstacle,
        ...(isConvertible && { isConvertible }),
        bytes,
        ...(chargedBytes !== null && { chargedBytes }),
        last,
        changed,
        checkedAtMs,
      };
    };
    const volumes: Record<string, KeptVolume> = {};
    for (const volume of new Set([...obstacles.keys(), ...volumesBelow(store.folder)])) {
      const [live, snapshots, problem] = [
        liveOf(volume),
        store.snapshots(volume),
        upkeep.problems.get(volume) ?? logs.problemOf(volume),
      ];
      const limitBytes = store.notes(volume).limitBytes ?? null;
      const [liveLog, log] = [
        live ? await logs.describe(volume).catch(() => null) : undefined,
        keptLogOf(context, volume),
      ];
      if (live !== null || snapshots.length > 0 || limitBytes !== null)
        volumes[volume] = {
          live: live && { ...live, ...(liveLog !== undefined && { log: liveLog }) },
          limitBytes,
          snapshots,
          ...(log && { log }),
          ...(problem !== undefined && { problem }),
        };
    }
    const pool = withHealth(poolState(host.root));
    const isFull =
      pool.kind !== 'none' && pool.problem === undefined && isLow(host.root) && pool.growthBytes < growthUnit;
    const problem = `${host.root} has only ${formatBytes(pool.freeBytes)} free, so no timed snapshots are taken; run "stellwerk hosts disk" to see what can be freed`;
    const deletions = earlyDeletions(host);
    return {
      ...(isFull && { shortage: relief.usage ?? [] }),
      ...(deletions.length > 0 && { earlyDeletions: deletions }),
      ...(logs.strays.length > 0 && { strayLogs: logs.strays }),
      pool: isFull ? { ...pool, problem } : pool,
      volumes,
    };
  };
}
