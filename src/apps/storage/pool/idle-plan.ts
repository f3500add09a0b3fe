// Decides whether a host needs a running keeper. In doubt, it does.
import type { Space } from '../../../base/disk-budget.ts';
import type { KeeperList, PoolState } from '../model/keeper-api.ts';
import { excessBytes, growthOf, lowBytes, shrinkageOf } from './space.ts';

/** Longer than the agent's longest pause, so an agent that does not use the note keeps the keeper instead of restarting it. */
export const lingerMs = 15_000;

/** Whether the list has nothing that a keeper would work on or report. */
export function isBlank({ pool, volumes, shortage, earlyDeletions, strayLogs }: KeeperList): boolean {
  const { unsearched, unexplained, failure } = pool.health ?? {};
  const reports = [pool.problem, shortage, earlyDeletions, strayLogs, unsearched, unexplained, failure];
  return Object.keys(volumes).length === 0 && reports.every((each) => each === undefined);
}

/** Whether a pool needs no watch, and is neither nearly full nor due to grow or shrink. `spareBytes` is that of the host's disk. */
export function isSettled(pool: Space & Pick<PoolState, 'kind' | 'growthBytes'>, spareBytes: number): boolean {
  if (pool.kind === 'none') return true;
  // That is a file system of the host, which the keeper scrubs and watches as a whole.
  if (pool.kind === 'btrfs' || pool.freeBytes < lowBytes(pool)) return false;
  if (pool.kind !== 'file') return true;
  return growthOf(pool, pool.growthBytes) + excessBytes(pool) + shrinkageOf(pool, spareBytes, null, 0) === 0;
}

/** What the keeper would list now. Null: the pool is not the one that it has seen. */
export function listAfter(noted: PoolState, now: PoolState): KeeperList | null {
  if (now.kind !== noted.kind || now.obstacle !== noted.obstacle) return null;
  return { pool: { ...now, ...(noted.health && { health: noted.health }) }, volumes: {} };
}
