// Describes and marks snapshots, and finds out whether a volume has changed since its last one.

import { existsSync, lstatSync } from 'node:fs';
import { join } from 'node:path';
import { backingOf, isSubvolume } from '../../../lithos/volumes/pool.ts';
import { contentOf, inspectVolume, readVolumeRecord } from '../../../lithos/volumes/record.ts';
import type { KeepRequest, Snapshot, SnapshotMark, SnapshotMeta, SnapshotRequest } from '../model/keeper-api.ts';
import { describeSubvolume, lastChanges, seal, snapshotSubvolume } from './btrfs.ts';
import { allChanges, committedChanges } from './commits.ts';
import { appOf, type Context } from './context.ts';
import { folderState } from './log/files.ts';
import { outsideLog, outsideLogOf } from './log/outside.ts';
import { snapshotWithLog } from './log/whole.ts';
import { poolObstacle } from './pool.ts';
import { newSnapshotId } from './store.ts';

/** Why the live folder can have no snapshots, or null. */
export function obstacleOf(context: Context, volume: string): string | null {
  const path = context.live(volume);
  const ofPool = poolObstacle(context.host.root);
  if (ofPool !== null || isSubvolume(path)) return ofPool;
  return staysPlain(path)
    ? 'it is a plain folder (snapshots: false)'
    : 'it is an ordinary folder; run "stellwerk pool convert" on its host';
}

export function staysPlain(path: string): boolean {
  const record = readVolumeRecord(path);
  return existsSync(backingOf(path)) || (record !== 'unreadable' && record?.plain === true);
}

/** Describes the present files of a folder with a record beside it. */
export function metaOf(
  context: Context,
  volume: string,
  request: SnapshotRequest,
  path = context.live(volume),
): SnapshotMeta {
  const { host } = context;
  const record = readVolumeRecord(path);
  // The record says nothing about a folder that has taken the place of its own.
  const isOwn = record !== null && record !== 'unreadable' && inspectVolume(path)?.state !== 'copy';
  const atMs = host.nowMs();
  return {
    id: newSnapshotId(atMs),
    atMs,
    reason: request.reason,
    ...(request.release !== undefined && { release: request.release }),
    volume: isOwn ? { id: record.id, generation: record.generation } : null,
    origin: host.machineId,
    ...(isOwn && { usedAtMs: record.usedAtMs }),
    content: contentOf(record),
    firstId: host.firstIdOf(appOf(volume)),
  };
}

/** Labels of a volume that stays idle would pile up on one snapshot. */
const maxMarks = 200;

/** Returns the same object if the request leaves no trace. */
export function marked(
  snapshot: Snapshot,
  { reason, label, release, hold, fork }: KeepRequest,
  atMs: number,
): Snapshot {
  const isRoutine = label === undefined && (reason === 'timer' || reason === 'copy');
  const isKnown = label !== undefined && snapshot.marks.some((mark) => mark.label === label);
  const isHeld = hold === undefined || snapshot.holds.includes(hold);
  if ((isRoutine || isKnown) && isHeld) return snapshot;
  const mark: SnapshotMark = {
    reason,
    atMs,
    ...(label !== undefined && { label }),
    ...(release !== undefined && { release }),
    ...(fork !== undefined && { fork }),
  };
  const all = isRoutine || isKnown ? snapshot.marks : [...snapshot.marks, mark];
  const marks = all.filter((each, index) => each.reason === 'diverged' || index >= all.length - maxMarks);
  return { ...snapshot, marks, holds: isHeld ? snapshot.holds : [...snapshot.holds, hold] };
}

export function labelled(context: Context, volume: string, label: string | undefined): Snapshot | undefined {
  if (label === undefined) return undefined;
  return context.store
    .snapshots(volume)
    .findLast(({ marks, removedAtMs }) => removedAtMs === undefined && marks.some((mark) => mark.label === label));
}

/** The UUIDs of live subvolumes by path. A subvolume has a device number of its own. */
const uuids = new Map<string, { readonly key: string; readonly uuid: string }>();

async function uuidOf(path: string, known: ReadonlyMap<string, number>): Promise<string> {
  const { dev, birthtimeNs } = lstatSync(path, { bigint: true });
  const [key, cached] = [`${dev} ${birthtimeNs}`, uuids.get(path)];
  if (cached?.key === key && known.has(cached.uuid)) return cached.uuid;
  const { uuid } = await describeSubvolume(path);
  uuids.set(path, { key, uuid });
  return uuid;
}

/** The snapshot from which the live folder descends, if it still exists. */
export function lastOf({ store }: Context, volume: string): Snapshot | null {
  const { last } = store.notes(volume);
  return last === undefined ? null : store.find(volume, last.id);
}

/** Changes with each committed write to the volume. Undefined: it is no subvolume. */
export async function lastChangeOf(context: Context, volume: string): Promise<number | undefined> {
  const changes = await lastChanges(context.host.root);
  return changes.get(await uuidOf(context.live(volume), changes));
}

/** Those of these subvolumes that have the files of their last snapshot. */
export async function unchangedOf(context: Context, volumes: readonly string[]): Promise<readonly string[]> {
  const { root } = context.host;
  const sift = async (candidates: readonly string[], list: typeof allChanges): Promise<readonly string[]> => {
    if (candidates.length === 0) return [];
    const changes = await list(root);
    const same: string[] = [];
    for (const volume of candidates) {
      const { last } = context.store.notes(volume);
      if (last === undefined || (changes.get(last.uuid) ?? Number.POSITIVE_INFINITY) > last.transaction) continue;
      const log = outsideLog(root, last.uuid);
      if (log !== null && folderState(log).key !== last.log) continue;
      if ((await uuidOf(context.live(volume), changes).catch(() => null)) === last.uuid) same.push(volume);
    }
    return same;
  };
  const ofRecords = volumes.filter((volume) => isOfRecord(context, volume));
  // Writes count only when they are committed. A volume that is known to have changed needs no commit.
  return sift(await sift(ofRecords, committedChanges), allChanges);
}

/** A snapshot of an earlier generation does not stand for the live folder, even with the same files. */
function isOfRecord(context: Context, volume: string): boolean {
  const [last, copy] = [lastOf(context, volume), inspectVolume(context.live(volume))];
  if (last === null || last.removedAtMs !== undefined) return false;
  const own = copy?.state === 'copy' ? undefined : copy;
  return last.volume?.id === own?.id && last.volume?.generation === own?.generation;
}

/** Makes a new snapshot of a subvolume with a record beside it. Call it in the turn of the volume. */
export function snapshotOf(
  context: Context,
  volume: string,
  path: string,
  request: SnapshotRequest,
  more: Partial<Snapshot> = {},
): Promise<Snapshot> {
  const meta = metaOf(context, volume, request, path);
  return context.store.withWork(async (work) => {
    const log = await outsideLogOf(context.host.root, path);
    await (log === null
      ? snapshotSubvolume(path, join(work, 'data'), 'read-only')
      : snapshotWithLog(path, log, join(work, 'data'), { hasLimit: true }).then(() => seal(join(work, 'data'))));
    const snapshot: Snapshot = { ...meta, kind: 'subvolume', marks: [], holds: [], ...more };
    return context.store.add(volume, work, marked(snapshot, request, meta.atMs));
  });
}
