// Decides where the live log of a volume belongs. Outside the pool, it must harm neither its database nor other apps sooner
// than it would inside.
import { reserveBytes, type Space } from '../../../../base/disk-budget.ts';
import type { PoolState } from '../../model/keeper-api.ts';
import type { LiveLog, ReturnCause } from '../../model/log-api.ts';
import { floorBytes, growthUnit, lowBytes } from '../space.ts';

const mebibyte = 2 ** 20;
/** PostgreSQL's default `max_wal_size`, and what a checkpoint may add. */
const growthBytes = 1536 * mebibyte;

export interface Room {
  /** The host's own disk. */
  readonly disk: Space;
  readonly pool: Space & Pick<PoolState, 'kind' | 'growthBytes'>;
}

export interface LogSize {
  readonly bytes: number;
  /** That of the volume. */
  readonly limitBytes?: number | undefined;
}

/**
 * Why a log of this size stays in the pool, or null. On another disk than its data, it could be lost alone.
 * The space that a return has freed is not enough to move the log out again.
 */
export function moveObstacle({ disk, pool }: Room, log: LogSize): NonNullable<LiveLog['obstacle']> | null {
  if (pool.kind !== 'file') return 'pool';
  if (exceedsLimit(log)) return 'limit';
  if (disk.freeBytes - reserveBytes(disk) < log.bytes + growthBytes) return 'disk';
  return pool.freeBytes + Math.max(0, pool.growthBytes - log.bytes) < lowBytes(pool) ? 'mirror' : null;
}

/** Inside, the data would count too, so writes would have failed earlier. */
function exceedsLimit({ bytes, limitBytes = Number.POSITIVE_INFINITY }: LogSize): boolean {
  return bytes > limitBytes;
}

/** The server ends if it cannot create a segment. The pool has its own space, which a full disk does not take. */
export function isFull(disk: Space): boolean {
  return disk.freeBytes < 96 * mebibyte;
}

export function isInReserve(disk: Space): boolean {
  return disk.freeBytes < reserveBytes(disk);
}

/** Why a log must return to the pool, or null. `grownBytes` is what it has added since the disk has entered its reserve. */
export function returnCause({ disk, pool }: Room, log: LogSize, grownBytes: number): ReturnCause | null {
  if (exceedsLimit(log)) return 'limit';
  // A log that takes nothing of the reserve is no reason to restart its database.
  if (isFull(disk) || (isInReserve(disk) && grownBytes >= mebibyte)) return 'disk';
  // Snapshots can no longer give way. Below the floor, the mirror would stop, and the copies of the volume with it.
  const isCramped = pool.growthBytes < growthUnit && pool.freeBytes < (lowBytes(pool) + floorBytes(pool)) / 2;
  return isCramped ? 'mirror' : null;
}
