// How much room the volumes need, and how much of the host's disk a pool file may take.

const mebibyte = 2 ** 20;
const gibibyte = 2 ** 30;

export interface Space {
  readonly bytes: number;
  readonly freeBytes: number;
}

export const firstPoolBytes = 2 * gibibyte;

/** Below this, snapshots give way. btrfs may take 64 MiB or more of the free space for metadata at any time. */
export function lowBytes({ bytes }: Space): number {
  return Math.min(0.1 * bytes + 128 * mebibyte, 4 * gibibyte);
}

/** Below this, streams are refused, so that the rest is left to the programs. */
export function floorBytes({ bytes }: Space): number {
  return Math.min(0.05 * bytes + 96 * mebibyte, 2 * gibibyte);
}

/** What a pool file may take of the host's disk. Images, logs and the system keep the rest. */
export function spareBytes({ bytes, freeBytes }: Space): number {
  return Math.max(0, freeBytes - Math.min(Math.max(0.05 * bytes, gibibyte), 10 * gibibyte));
}

const growthUnit = 64 * mebibyte;

/** By how much a pool file grows now. It keeps enough free for fast writes, and never counts as nearly full. */
export function growthOf(pool: Space, maxBytes: number): number {
  const wanted = Math.max(0.25 * pool.bytes, 1.5 * gibibyte);
  if (pool.freeBytes >= wanted) return 0;
  return Math.floor(Math.min(wanted - pool.freeBytes + gibibyte / 2, maxBytes) / growthUnit) * growthUnit;
}
