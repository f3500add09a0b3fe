// Takes snapshots of volumes that show one moment.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { nextLineage } from '../../model/lineage.ts';
import {
  KeeperError,
  type KeepRequest,
  type Snapshot,
  type SnapshotMeta,
  type SnapshotReason,
  type SnapshotRequest,
} from '../model/keeper-api.ts';
import { leadOf } from '../model/sets.ts';
import { describeSubvolume, seal, snapshotSubvolume } from './btrfs.ts';
import type { Context } from './context.ts';
import { whileFrozen } from './freeze.ts';
import { describeLog } from './log/files.ts';
import { loggedIdentity } from './log/history.ts';
import { outsideLog } from './log/outside.ts';
import { type Included, refreshMirror, snapshotWithLog } from './log/whole.ts';
import { syncDisk } from './programs.ts';
import { labelled, lastOf, marked, metaOf, obstacleOf, unchangedOf } from './take.ts';

/** A live folder ends with such a snapshot. That must also work in a full pool, where it frees space. */
const lastReasons: readonly SnapshotReason[] = ['removal', 'restore', 'move', 'diverged'];

interface Staged {
  readonly volume: string;
  readonly work: string;
  readonly uuid: string;
  readonly meta: SnapshotMeta;
}

/** Call it in the turn of the volume. */
export async function takeSnapshot(context: Context, volume: string, request: KeepRequest): Promise<Snapshot> {
  return (await takeSet(context, [volume], request))[0] as Snapshot;
}

/** Call it in the turns of the volumes. */
export async function takeSet(
  context: Context,
  volumes: readonly string[],
  request: SnapshotRequest,
): Promise<readonly Snapshot[]> {
  const { store, host } = context;
  const answer = (volume: string, snapshot: Snapshot): Snapshot => {
    const next = marked(snapshot, request, host.nowMs());
    return next === snapshot ? snapshot : store.write(volume, next);
  };
  const known = volumes.flatMap((volume) => labelled(context, volume, request.label) ?? []);
  if (known.length === volumes.length) return volumes.map((volume, index) => answer(volume, known[index] as Snapshot));
  for (const volume of volumes) {
    if (!existsSync(context.live(volume))) throw new KeeperError('missing', `${volume} has no folder on this host`);
    const obstacle = obstacleOf(context, volume);
    if (obstacle !== null) throw new KeeperError('unsupported', `${volume} can have no snapshots: ${obstacle}`);
  }
  let idle = await unchangedOf(context, volumes);
  let taken: readonly string[] = [];
  while (taken.length + idle.length < volumes.length) {
    const changed = volumes.filter((volume) => !idle.includes(volume));
    const stillIdle = await attempt(context, changed, idle, request);
    [taken, idle] = [stillIdle.length === idle.length ? changed : [], stillIdle];
  }
  if (taken.length === 0) noteSet(context, volumes);
  return volumes.map((volume) => {
    const last = lastOf(context, volume) as Snapshot;
    return taken.includes(volume) ? last : answer(volume, last);
  });
}

/**
 * An idle volume takes part with its last snapshot, and a single busy one needs no freezing. Returns the volumes that
 * have stayed idle. If one has not, no snapshot is kept.
 */
function attempt(
  context: Context,
  changed: readonly string[],
  idle: readonly string[],
  request: SnapshotRequest,
): Promise<readonly string[]> {
  const { store, host } = context;
  return withWorks(context, changed.length, async (works) => {
    const uuids = await Promise.all(changed.map(async (each) => (await describeSubvolume(context.live(each))).uuid));
    const logs = new Map(changed.map((volume, index) => [volume, outsideLog(host.root, uuids[index] as string)]));
    const roomFor = (volume: string) =>
      lastReasons.includes(request.reason) ? undefined : (bytes: number) => context.requireRoom(volume, bytes);
    for (const [volume, log] of logs) if (log !== null) await refreshMirror(context.live(volume), log, roomFor(volume));
    const included = new Map<string, Included>();
    let staged: readonly Staged[] = [];
    const take = async (): Promise<void> => {
      const atMs = host.nowMs();
      staged = changed.map((volume, index) => {
        const meta = { ...metaOf(context, volume, request), atMs };
        return { volume, work: works[index] as string, uuid: uuids[index] as string, meta };
      });
      const all = staged.map(async ({ volume, work }) => {
        const [from, to, log] = [context.live(volume), join(work, 'data'), logs.get(volume)];
        if (!log) return snapshotSubvolume(from, to, 'read-only');
        // In the pause, because a later commit may refer to files that the snapshots of the other volumes lack.
        const how = { hasLimit: store.notes(volume).limitBytes !== undefined, requireRoom: roomFor(volume) };
        included.set(volume, await snapshotWithLog(from, log, to, how));
      });
      // A failure must not delete the folder in which another snapshot is being made.
      await Promise.allSettled(all);
      await Promise.all(all);
    };
    // What is written out before does not lengthen the pause.
    const isExact = await (changed.length === 1
      ? take().then(() => true)
      : syncDisk(host.root).then(() => whileFrozen(host, changed, take)));
    const stillIdle = await unchangedOf(context, idle);
    if (stillIdle.length < idle.length) return stillIdle;
    for (const { volume, work } of staged) if (included.has(volume)) await seal(join(work, 'data'));
    const ids = [...staged.map(({ meta }) => meta.id), ...idle.flatMap((each) => lastOf(context, each)?.id ?? [])];
    for (const { volume, work, uuid, meta } of staged) {
      const set = { others: ids.filter((id) => id !== meta.id), ...(!isExact && { isLoose: true as const }) };
      const taken = {
        id: meta.id,
        volume: meta.volume,
        lineage: nextLineage(meta.volume, store.notes(volume).taken, context.branch),
      };
      // A snapshot is of use also if its log cannot be read.
      const log = loggedIdentity(context, volume) && (await describeLog(join(work, 'data')).catch(() => null));
      const snapshot: Snapshot = {
        ...meta,
        ...(log && { log }),
        ...taken,
        ...(ids.length > 1 && { set }),
        kind: 'subvolume',
        marks: [],
        holds: [],
      };
      // First, because a snapshot may be sent and deleted, and its number must not be used again.
      store.note(volume, { taken });
      store.add(volume, work, marked(snapshot, request, meta.atMs));
      const { createdIn } = await describeSubvolume(store.dataOf(volume, meta.id));
      const { key, isAside } = included.get(volume) ?? {};
      const ofLog = { ...(key && { log: key }), ...(isAside && { isLogAside: true as const }) };
      store.note(volume, { last: { id: meta.id, uuid, transaction: createdIn, ...ofLog } });
    }
    return idle;
  });
}

function withWorks<T>(context: Context, count: number, use: (works: readonly string[]) => Promise<T>): Promise<T> {
  if (count === 0) return use([]);
  return context.store.withWork((work) => withWorks(context, count - 1, (others) => use([work, ...others])));
}

/** Idle volumes may have had their last snapshots in separate requests. Together these show the present. */
function noteSet(context: Context, volumes: readonly string[]): void {
  const lasts = volumes.map((volume) => lastOf(context, volume) as Snapshot);
  if (lasts.length < 2 || leadOf(lasts) !== undefined) return;
  const newest = lasts.reduce((a, b) => (b.atMs > a.atMs ? b : a));
  const others = lasts.flatMap(({ id }) => (id === newest.id ? [] : id));
  if (others.length >= (newest.set?.others.length ?? 0))
    context.store.write(volumes[lasts.indexOf(newest)] as string, { ...newest, set: { others } });
}
