// Answers `list`.
import { formatBytes } from '../../../base/quantities.ts';
import { inspectVolume } from '../../../lithos/volumes/record.ts';
import type { KeeperList, KeptVolume, LiveFolder } from './api.ts';
import type { Context } from './context.ts';
import { isLow } from './give-way.ts';
import { poolState } from './pool.ts';
import { run } from './programs.ts';
import { volumesBelow } from './store.ts';
import { lastOf, obstacleOf, unchangedOf } from './take.ts';
import type { Upkeep } from './upkeep.ts';

const measureEveryMs = 60_000;

interface Size {
  bytes: number | null;
  dueMs: number;
  /** The snapshot that had the same files when they were measured. */
  sameAs: string | null;
}

export function surveyor(context: Context, upkeep: Upkeep): () => Promise<KeeperList> {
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

  return async () => {
    const checkedAtMs = host.nowMs();
    const obstacles = new Map(volumesBelow(host.root).map((volume) => [volume, obstacleOf(context, volume)]));
    const unchanged = await unchangedOf(
      context,
      [...obstacles.keys()].filter((volume) => obstacles.get(volume) === null),
    );
    for (const volume of sizes.keys()) if (!obstacles.has(volume)) sizes.delete(volume);
    const liveOf = (volume: string): LiveFolder | null => {
      const [obstacle, copy] = [obstacles.get(volume), inspectVolume(context.live(volume))];
      if (obstacle === undefined || copy === null || copy.state === 'missing') return null;
      const { id, generation } = copy;
      const [last, changed] = [lastOf(context, volume)?.id ?? null, !unchanged.includes(volume)];
      const identity = id === undefined || generation === undefined ? null : { id, generation };
      return { identity, obstacle, bytes: bytesOf(volume, changed ? null : last), last, changed, checkedAtMs };
    };
    const volumes: Record<string, KeptVolume> = {};
    for (const volume of new Set([...obstacles.keys(), ...volumesBelow(store.folder)])) {
      const [live, snapshots, problem] = [liveOf(volume), store.snapshots(volume), upkeep.problems.get(volume)];
      const limitBytes = store.notes(volume).limitBytes ?? null;
      if (live !== null || snapshots.length > 0 || limitBytes !== null)
        volumes[volume] = { live, limitBytes, snapshots, ...(problem !== undefined && { problem }) };
    }
    const pool = poolState(host.root);
    const isFull = pool.kind !== 'none' && pool.problem === undefined && isLow(host.root) && pool.growthBytes < 2 ** 26;
    const problem = `${host.root} has only ${formatBytes(pool.freeBytes)} free, so no timed snapshots are taken; delete data or enlarge the disk`;
    return { pool: isFull ? { ...pool, problem } : pool, volumes };
  };
}
