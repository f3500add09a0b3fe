// How much room the volumes need. base/disk-budget.ts says how much of the host's disk a pool file may take.
import type { Space } from '../../../base/disk-budget.ts';
import { groupBy } from '../../../base/group-by.ts';
import type { VolumeUsage } from '../model/keeper-api.ts';

const mebibyte = 2 ** 20;
const gibibyte = 2 ** 30;

export const firstPoolBytes = 2 * gibibyte;

/** Below this, snapshots give way. btrfs may take 64 MiB or more of the free space for metadata at any time. */
export function lowBytes({ bytes }: Space): number {
  return Math.min(0.1 * bytes + 128 * mebibyte, 4 * gibibyte);
}

/** Below this, streams are refused, so that the rest is left to the programs. */
export function floorBytes({ bytes }: Space): number {
  return Math.min(0.05 * bytes + 96 * mebibyte, 2 * gibibyte);
}

export const growthUnit = 64 * mebibyte;
const wantedFreeBytes = 1.5 * gibibyte;

/** By how much a pool file grows now. It keeps enough free for fast writes, and never counts as nearly full. */
export function growthOf(pool: Space, maxBytes: number): number {
  const wanted = Math.max(0.25 * pool.bytes, wantedFreeBytes);
  if (pool.freeBytes >= wanted) return 0;
  return Math.floor(Math.min(wanted - pool.freeBytes + gibibyte / 2, maxBytes) / growthUnit) * growthUnit;
}

/** A pool keeps its size for this long after it has needed it, so that a program that fills and deletes causes no work. */
export const calmMs = 10 * 60_000;
/** A pool cannot grow while it shrinks, so each step is short. */
const maxShrinkBytes = gibibyte;
const minPoolBytes = gibibyte;

/** Since when a pool has been too large without a break, and its size at the last check. */
export interface Calm {
  readonly sinceMs: number;
  readonly bytes: number;
}

/** What a pool has beyond the size to which it would grow for its data. A small excess counts as none. */
export function excessBytes({ bytes, freeBytes }: Space): number {
  const excess = freeBytes - Math.max((bytes - freeBytes) / 3, wantedFreeBytes) - gibibyte / 2;
  return excess < gibibyte / 2 ? 0 : Math.floor(excess / growthUnit) * growthUnit;
}

export function calmAfter(calm: Calm | null, pool: Space, nowMs: number): Calm | null {
  if (excessBytes(pool) === 0) return null;
  const isUnbroken = calm !== null && pool.bytes <= calm.bytes && calm.sinceMs <= nowMs;
  return { sinceMs: isUnbroken ? calm.sinceMs : nowMs, bytes: pool.bytes };
}

/**
 * By how much a pool file shrinks now. It gives up its excess after a calm time, and at once what the host lacks
 * (`spareBytes` below 0). Neither makes it grow again, or makes snapshots give way.
 */
export function shrinkageOf(pool: Space, spareBytes: number, calm: Calm | null, nowMs: number): number {
  const unneeded = calm !== null && nowMs - calm.sinceMs >= calmMs ? excessBytes(pool) : 0;
  const dispensable = Math.min(pool.freeBytes - lowBytes(pool) - gibibyte / 2, pool.bytes - minPoolBytes);
  const bytes = Math.min(Math.max(unneeded, Math.min(-spareBytes, dispensable)), maxShrinkBytes);
  return bytes < 2 * growthUnit ? 0 : Math.floor(bytes / growthUnit) * growthUnit;
}

/** The history of a volume is not given up for less. */
export function worthwhileBytes({ bytes }: Space): number {
  return Math.min(0.01 * bytes, 256 * mebibyte);
}

/**
 * The volumes whose snapshots give way, in that order. The `cause` comes first: the app that takes the most space
 * besides the data that its volumes have had for long.
 */
export function yieldingOrder(
  usage: readonly VolumeUsage[],
  pool: Space,
): { readonly cause: string | undefined; readonly volumes: readonly string[] } {
  const apps = [...groupBy(usage, ({ volume }) => volume.slice(0, volume.indexOf('/')))]
    .map(([app, all]) => ({
      app,
      all: [...all].sort((a, b) => b.historyBytes - a.historyBytes),
      bytes: all.reduce((sum, each) => sum + each.recentBytes + each.historyBytes + each.keptBytes, 0),
    }))
    .sort((a, b) => b.bytes - a.bytes);
  const worthwhile = apps.flatMap(({ all }) => all).filter(({ historyBytes }) => historyBytes >= worthwhileBytes(pool));
  return { cause: apps[0]?.app, volumes: worthwhile.map(({ volume }) => volume) };
}
