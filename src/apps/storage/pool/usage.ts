// Measures what a volume and its snapshots take, and what their deletion would free.

import { existsSync } from 'node:fs';
import { isOnBtrfs } from '../../../lithos/volumes/pool.ts';
import { inspectVolume } from '../../../lithos/volumes/record.ts';
import type { Snapshot, VolumeUsage } from '../model/keeper-api.ts';
import { expendable, type History, isOperatorsChoice } from '../model/retention.ts';
import { describeSubvolume } from './btrfs.ts';
import type { Context } from './context.ts';
import { ExtentSample, type ExtentSet } from './extent-sample.ts';
import { type Extent, visitExtents } from './extents.ts';
import { archivedBytes } from './log/history.ts';
import { volumesBelow } from './store.ts';
import { lastOf } from './take.ts';

/** Data of this age no longer counts as the cause of a shortage. */
const settledMs = 24 * 3600_000;
/** A snapshot with less is not worth a mention. */
const notableBytes = 2 ** 20;

/** How long the listing of extents may take. */
export interface TimeLimits {
  /** For all volumes. Each gets half of what is left. */
  readonly allMs: number;
  /** What a volume gets in any case, and what the estimate of its writes gets after that. */
  readonly minMs: number;
}

export const timeLimits: TimeLimits = { allMs: 20_000, minMs: 2_000 };

export function historyOf(context: Context, volume: string): History {
  const last = existsSync(context.live(volume)) ? (lastOf(context, volume)?.id ?? null) : null;
  const snapshots = context.store
    .snapshots(volume)
    .map((each) => (context.isPinned(volume, each.id) ? { ...each, holds: ['a stream'] } : each));
  const { state, id, generation } = inspectVolume(context.live(volume)) ?? {};
  const live = state === 'original' && id !== undefined && generation !== undefined ? { id, generation } : undefined;
  return { snapshots, last, live, nowMs: context.host.nowMs() };
}

export interface Measured {
  readonly usage: VolumeUsage;
  /** Oldest first, by id of an expendable snapshot: the bytes that it is the first to have, and that need not stay. */
  readonly added: ReadonlyMap<string, number>;
  /** The bytes of a snapshot that neither the live folder nor a protected snapshot has. Null: the time has run out. */
  surplusOf(snapshot: Snapshot): Promise<number | null>;
}

async function creationOf({ store }: Context, volume: string, snapshot: Snapshot | undefined): Promise<number> {
  return snapshot?.kind === 'subvolume' ? (await describeSubvolume(store.dataOf(volume, snapshot.id))).createdIn : 0;
}

/** The transaction up to which data is too old to be the cause of a shortage. */
function settlementOf(context: Context, volume: string, { snapshots, nowMs }: History): Promise<number> {
  const settled = snapshots.findLast((each) => nowMs - (each.receivedAtMs ?? each.atMs) > settledMs);
  return creationOf(context, volume, settled);
}

/** After `limitMs`, it lists nothing more, and the figures have only what it has seen. */
export async function measure(context: Context, volume: string, limitMs: number): Promise<Measured> {
  const { store, host } = context;
  const history = historyOf(context, volume);
  const { snapshots } = history;
  const loose = new Set(expendable(history));
  const [sample, endMs] = [new ExtentSample(), performance.now() + limitMs];
  let isComplete = true;
  const visitPath = async (path: string, since: number, use: (extent: Extent) => void): Promise<void> => {
    isComplete &&= await visitExtents(host.root, path, { since, endMs }, use);
  };
  const visit = ({ id }: Snapshot, since: number, use: (extent: Extent) => void): Promise<void> =>
    visitPath(store.dataOf(volume, id), since, use);
  const settledIn = await settlementOf(context, volume, history);

  const [staying, surplus]: readonly [ExtentSet, ExtentSet] = [new Map(), new Map()];
  let [liveBytes, recentBytes] = [0, 0];
  if (existsSync(context.live(volume))) {
    await visitPath(context.live(volume), 0, (extent) => {
      const bytes = sample.add(staying, extent);
      liveBytes += bytes;
      if (extent.writtenIn > settledIn) recentBytes += bytes;
    });
  }
  let [neededBytes, keptBytes] = [0, 0];
  const guarded = snapshots.filter((each) => !loose.has(each));
  const choices = guarded.filter((each) => isOperatorsChoice(each, history));
  for (const snapshot of guarded.filter((each) => !choices.includes(each))) {
    await visit(snapshot, 0, (extent) => {
      const bytes = sample.add(staying, extent);
      neededBytes += bytes;
      if (extent.writtenIn > settledIn) recentBytes += bytes;
    });
  }
  const bytesBeyond = async (snapshot: Snapshot, also: (extent: Extent) => void = () => {}): Promise<number> => {
    const own = new Map<number, number>();
    let bytes = 0;
    await visit(snapshot, 0, (extent) => {
      if (staying.has(extent.key)) return;
      bytes += sample.add(own, extent);
      also(extent);
    });
    return bytes;
  };
  const [chosen, kept] = [new Map<number, number>(), [] as Snapshot[]];
  for (const snapshot of choices) {
    const bytes = await bytesBeyond(snapshot, (extent) => {
      keptBytes += sample.add(chosen, extent);
    });
    if (bytes >= notableBytes) kept.push(snapshot);
  }
  for (const [key, bytes] of chosen) sample.add(staying, { key, bytes });

  const added = new Map<string, number>();
  let previous: Snapshot | undefined;
  for (const snapshot of snapshots.filter((each) => loose.has(each))) {
    let bytes = 0;
    // Within a generation, a snapshot shares all older extents with the one before it.
    const isSuccessor = JSON.stringify(previous?.volume) === JSON.stringify(snapshot.volume);
    await visit(snapshot, isSuccessor && isComplete ? await creationOf(context, volume, previous) : 0, (extent) => {
      if (!staying.has(extent.key)) bytes += sample.add(surplus, extent);
    });
    added.set(snapshot.id, bytes);
    previous = snapshot;
  }
  const historyBytes = [...added.values()].reduce((sum, bytes) => sum + bytes, archivedBytes(context, volume));
  // The earlier snapshots of a removed volume have much of the same data.
  const isRemoved = kept.some(({ removedAtMs }) => removedAtMs !== undefined);
  const named = snapshots.filter((each) => kept.includes(each) || (isRemoved && each.removedAtMs !== undefined));
  return {
    usage: {
      ...{ volume, liveBytes, recentBytes, historyBytes, neededBytes, keptBytes },
      kept: named.map(({ id, removedAtMs }) => ({ id, isRemoved: removedAtMs !== undefined })),
      ...(!(isComplete && sample.isExact) && { estimate: isComplete ? 'sample' : 'partial' }),
    },
    added,
    surplusOf: (snapshot) => bytesBeyond(snapshot).then((bytes) => (isComplete ? bytes : null)),
  };
}

/**
 * A substitute for a measurement that takes too long. A write usually replaces data that snapshots keep, so this takes
 * the writes since the oldest expendable snapshot for the history. It reads only the metadata that has changed.
 */
async function withWrites(context: Context, usage: VolumeUsage, limitMs: number): Promise<VolumeUsage> {
  const { store, host } = context;
  const { volume } = usage;
  const history = historyOf(context, volume);
  const loose = expendable(history);
  const [oldest, newest] = [history.snapshots.find((each) => loose.includes(each)), history.snapshots.at(-1)];
  if (oldest?.kind !== 'subvolume' || newest === undefined) return usage;
  const since = (await creationOf(context, volume, oldest)) + 1;
  const settledIn = await settlementOf(context, volume, history);
  const path = existsSync(context.live(volume)) ? context.live(volume) : store.dataOf(volume, newest.id);
  const [sample, written] = [new ExtentSample(), new Map<number, number>()];
  let [writtenBytes, recentBytes] = [0, 0];
  await visitExtents(host.root, path, { since, endMs: performance.now() + limitMs }, (extent) => {
    const bytes = sample.add(written, extent);
    writtenBytes += bytes;
    if (extent.writtenIn > settledIn) recentBytes += bytes;
  });
  return {
    ...usage,
    historyBytes: Math.max(usage.historyBytes, writtenBytes),
    recentBytes: Math.max(usage.recentBytes, recentBytes),
  };
}

/** One volume at a time, to bound the memory. */
export function measureAll(
  context: Context,
  { allMs, minMs } = timeLimits,
  isWanted = (_volume: string): boolean => true,
): Promise<readonly VolumeUsage[]> {
  const { store, host } = context;
  return context.inTurn('usage', async () => {
    // Without a pool, du(1) has no figure at all before its end.
    const totalMs = isOnBtrfs(host.root) ? allMs : Number.POSITIVE_INFINITY;
    const endMs = performance.now() + totalMs;
    const usageOf = async (volume: string): Promise<VolumeUsage> => {
      const limitMs = Math.min(totalMs, Math.max(minMs, (endMs - performance.now()) / 2));
      const { usage } = await measure(context, volume, limitMs);
      return usage.estimate === 'partial' ? withWrites(context, usage, minMs) : usage;
    };
    const all: VolumeUsage[] = [];
    for (const volume of new Set([...volumesBelow(host.root), ...volumesBelow(store.folder)])) {
      if (!isWanted(volume) || (!existsSync(context.live(volume)) && store.snapshots(volume).length === 0)) continue;
      // A snapshot may expire meanwhile.
      const usage = await usageOf(volume)
        .catch(() => usageOf(volume))
        .catch((error: Error) => host.log(`${volume} cannot be measured: ${error.message}`));
      if (usage) all.push(usage);
    }
    return all;
  });
}
