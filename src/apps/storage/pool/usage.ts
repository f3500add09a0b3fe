// Measures what a volume and its snapshots take, and what their deletion would free.
import { existsSync } from 'node:fs';
import { inspectVolume } from '../../../lithos/volumes/record.ts';
import type { Snapshot, VolumeUsage } from './api.ts';
import { describeSubvolume } from './btrfs.ts';
import type { Context } from './context.ts';
import { type Extent, visitExtents } from './extents.ts';
import { expendable, type History, isOperatorsChoice } from './retention.ts';
import { volumesBelow } from './store.ts';
import { lastOf } from './take.ts';

/** Data of this age no longer counts as the cause of a shortage. */
const settledMs = 24 * 3600_000;
/** A snapshot with less is not worth a mention. */
const notableBytes = 2 ** 20;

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
  /** The bytes of a snapshot that neither the live folder nor a protected snapshot has. */
  surplusOf(snapshot: Snapshot): Promise<number>;
}

export async function measure(context: Context, volume: string): Promise<Measured> {
  const { store, host } = context;
  const history = historyOf(context, volume);
  const { snapshots, nowMs } = history;
  const loose = new Set(expendable(history));
  const createdIn = async (snapshot: Snapshot | undefined): Promise<number> =>
    snapshot?.kind === 'subvolume' ? (await describeSubvolume(store.dataOf(volume, snapshot.id))).createdIn : 0;
  const visit = ({ id }: Snapshot, since: number, use: (extent: Extent) => void): Promise<void> =>
    visitExtents(host.root, store.dataOf(volume, id), since, use);
  const settledIn = await createdIn(snapshots.findLast((each) => nowMs - (each.receivedAtMs ?? each.atMs) > settledMs));

  const [staying, surplus] = [new Map<number, number>(), new Map<number, number>()];
  let [liveBytes, recentBytes] = [0, 0];
  if (existsSync(context.live(volume))) {
    await visitExtents(host.root, context.live(volume), 0, (extent) => {
      const bytes = add(staying, extent);
      liveBytes += bytes;
      if (extent.writtenIn > settledIn) recentBytes += bytes;
    });
  }
  let [neededBytes, keptBytes] = [0, 0];
  const guarded = snapshots.filter((each) => !loose.has(each));
  const choices = guarded.filter((each) => isOperatorsChoice(each, history));
  for (const snapshot of guarded.filter((each) => !choices.includes(each))) {
    await visit(snapshot, 0, (extent) => {
      const bytes = add(staying, extent);
      neededBytes += bytes;
      if (extent.writtenIn > settledIn) recentBytes += bytes;
    });
  }
  const bytesBeyond = async (snapshot: Snapshot, also: (extent: Extent) => void = () => {}): Promise<number> => {
    const own = new Map<number, number>();
    let bytes = 0;
    await visit(snapshot, 0, (extent) => {
      if (staying.has(extent.key)) return;
      bytes += add(own, extent);
      also(extent);
    });
    return bytes;
  };
  const [chosen, kept] = [new Map<number, number>(), [] as Snapshot[]];
  for (const snapshot of choices) {
    const bytes = await bytesBeyond(snapshot, (extent) => {
      keptBytes += add(chosen, extent);
    });
    if (bytes >= notableBytes) kept.push(snapshot);
  }
  for (const [key, bytes] of chosen) staying.set(key, bytes);

  const added = new Map<string, number>();
  let previous: Snapshot | undefined;
  for (const snapshot of snapshots.filter((each) => loose.has(each))) {
    let bytes = 0;
    // Within a generation, a snapshot shares all older extents with the one before it.
    const isSuccessor = JSON.stringify(previous?.volume) === JSON.stringify(snapshot.volume);
    await visit(snapshot, isSuccessor ? await createdIn(previous) : 0, (extent) => {
      if (!staying.has(extent.key)) bytes += add(surplus, extent);
    });
    added.set(snapshot.id, bytes);
    previous = snapshot;
  }
  const historyBytes = [...added.values()].reduce((sum, bytes) => sum + bytes, 0);
  // The earlier snapshots of a removed volume have much of the same data.
  const isRemoved = kept.some(({ removedAtMs }) => removedAtMs !== undefined);
  const named = snapshots.filter((each) => kept.includes(each) || (isRemoved && each.removedAtMs !== undefined));
  return {
    usage: {
      ...{ volume, liveBytes, recentBytes, historyBytes, neededBytes, keptBytes },
      kept: named.map(({ id, removedAtMs }) => ({ id, isRemoved: removedAtMs !== undefined })),
    },
    added,
    surplusOf: (snapshot) => bytesBeyond(snapshot),
  };
}

/** Returns the bytes that are new to `known`. */
function add(known: Map<number, number>, { key, bytes }: Extent): number {
  const more = Math.max(0, bytes - (known.get(key) ?? 0));
  if (more > 0) known.set(key, bytes);
  return more;
}

/** One volume at a time, because the lists of extents can be large. */
export function measureAll(context: Context): Promise<readonly VolumeUsage[]> {
  const { store, host } = context;
  return context.inTurn('usage', async () => {
    const all: VolumeUsage[] = [];
    for (const volume of new Set([...volumesBelow(host.root), ...volumesBelow(store.folder)])) {
      if (!existsSync(context.live(volume)) && store.snapshots(volume).length === 0) continue;
      // A snapshot may expire meanwhile.
      const measured = await measure(context, volume)
        .catch(() => measure(context, volume))
        .catch((error: Error) => host.log(`${volume} cannot be measured: ${error.message}`));
      if (measured) all.push(measured.usage);
    }
    return all;
  });
}
