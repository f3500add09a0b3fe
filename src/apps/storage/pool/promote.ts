// The operations that change which folder is the live one. Call each in the turn of its volume.
import { existsSync, mkdirSync, statSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { backingOf, isSubvolume, plainFolderOf } from '../../../lithos/volumes/pool.ts';
import {
  inspectFolder,
  inspectVolume,
  readVolumeRecord,
  type VolumeIdentity,
  type VolumeRecord,
} from '../../../lithos/volumes/record.ts';
import {
  KeeperError,
  type KeepRequest,
  type Promoted,
  type PromoteRequest,
  type RetireRequest,
  type Scope,
  type Snapshot,
} from '../model/keeper-api.ts';
import { createSubvolume, deleteTree, describeSubvolume, snapshotSubvolume } from './btrfs.ts';
import { appOf, type Context } from './context.ts';
import { applyLimit } from './limits.ts';
import { change, completePlan, moveEntries, planOf } from './live.ts';
import { poolObstacle } from './pool.ts';
import { copyFiles, syncDisk } from './programs.ts';
import { coveredSnapshots, coversFolder, removedSnapshots } from './scope.ts';
import { shiftOwners } from './shift-owners.ts';
import { labelled, marked, metaOf } from './take.ts';
import { takeSnapshot } from './take-set.ts';

/** Writes the description of a snapshot for a folder, and returns where the folder must go to complete it. */
export function shelve(context: Context, volume: string, snapshot: Snapshot, isOutsidePool: boolean): string {
  const { store, host } = context;
  store.write(volume, snapshot);
  const data = store.path(volume, snapshot.id, 'data');
  if (!isOutsidePool) return data;
  const shelf = join(plainFolderOf(host.root), '.kept', snapshot.id);
  mkdirSync(dirname(shelf), { recursive: true, mode: 0o700 });
  symlinkSync(shelf, data);
  return shelf;
}

interface Replacement {
  /** For the present files. */
  readonly keep: KeepRequest;
  readonly next?: {
    readonly snapshot: Snapshot;
    readonly identity: VolumeIdentity | null;
    readonly isPlain: boolean;
    /** The files are copied from here, and `snapshot` only describes them. */
    readonly from?: string;
    readonly isRestored?: true;
  };
}

/** Returns the id of the snapshot with the former files. */
async function replace(context: Context, volume: string, { keep, next }: Replacement): Promise<string | null> {
  const { store, host } = context;
  const path = context.live(volume);
  const works: string[] = [];
  const newWork = (parent?: string): string => works[works.push(store.newWork(parent)) - 1] as string;
  let kept: string | null = null;

  async function keepPresent(): Promise<string | null> {
    const isBound = existsSync(backingOf(path));
    if (!isBound && !existsSync(path)) return null;
    if (isSubvolume(path) && poolObstacle(host.root) === null) {
      // An earlier attempt may have used the label, and the program may have run since.
      const { label: _, ...unlabelled } = keep;
      const taken = await takeSnapshot(context, volume, unlabelled);
      kept = store.write(volume, marked({ ...taken, marks: taken.marks.slice(0, -1) }, keep, host.nowMs())).id;
      return join(newWork(), 'former');
    }
    const meta = metaOf(context, volume, keep);
    kept = meta.id;
    return shelve(context, volume, marked({ ...meta, kind: 'folder', marks: [], holds: [] }, keep, meta.atMs), isBound);
  }

  async function makeNext({ snapshot, identity, isPlain, from, isRestored }: NonNullable<Replacement['next']>) {
    const isBound = isPlain && existsSync(plainFolderOf(host.root));
    const wantsSubvolume = !isPlain && poolObstacle(host.root) === null;
    const [source, firstId] = [from ?? store.dataOf(volume, snapshot.id), host.firstIdOf(appOf(volume))];
    const work = newWork(isBound ? plainFolderOf(host.root) : undefined);
    const isMovable =
      from === undefined &&
      snapshot.kind === 'folder' &&
      !wantsSubvolume &&
      snapshot.firstId === firstId &&
      statSync(source).dev === statSync(work).dev &&
      !context.isPinned(volume, snapshot.id);
    const made = isMovable ? source : join(work, 'next');
    if (wantsSubvolume && snapshot.kind === 'subvolume') await snapshotSubvolume(source, made, 'writable');
    else if (!isMovable) {
      if (wantsSubvolume) await createSubvolume(made);
      else mkdirSync(made);
      await copyFiles(source, made);
    }
    if (snapshot.firstId !== firstId) await shiftOwners(made, snapshot.firstId, firstId);
    await syncDisk(made);
    const record: VolumeRecord | null = identity && {
      ...identity,
      usedAtMs: Math.max(host.nowMs(), snapshot.usedAtMs ?? 0),
      folder: inspectFolder(made)?.stamp ?? null,
      ...snapshot.content,
      ...(isPlain && { plain: true }),
      ...(isRestored && { restored: true }),
    };
    return { path: made, isBound, record };
  }

  try {
    await change(context, volume, async () => {
      const made = next === undefined ? null : await makeNext(next);
      const away = await keepPresent();
      await syncDisk(host.root);
      return { kind: 'replace', away, next: made };
    });
  } finally {
    // An unfinished plan needs them.
    if (planOf(path) === null) for (const work of works) await deleteTree(work);
  }
  await store.sweep(volume);
  if (next?.snapshot.kind === 'subvolume' && isSubvolume(path)) {
    const { uuid, createdIn } = await describeSubvolume(path);
    store.note(volume, { last: { id: next.snapshot.id, uuid, transaction: createdIn } });
  } else store.note(volume, { last: undefined });
  // The upkeep repeats this, and reports a failure.
  await applyLimit(context, volume).catch(() => {});
  return kept;
}

/** A restore of diverged data is the decision about it. The snapshot still never expires. */
function settleFork({ store }: Context, volume: string, id: string): void {
  const snapshot = store.find(volume, id);
  if (snapshot?.marks.some(({ fork }) => fork))
    store.write(volume, { ...snapshot, marks: snapshot.marks.map(({ fork: _, ...mark }) => mark) });
}

export async function promote(context: Context, volume: string, request: PromoteRequest): Promise<Promoted> {
  const { id, generation, keepAs = 'restore', plain, fork } = request;
  await completePlan(context, volume);
  const label = `before generation ${generation} of ${id}`;
  const present = inspectVolume(context.live(volume));
  if (present?.id === id && (present.generation ?? 0) >= generation)
    return { kept: labelled(context, volume, label)?.id ?? null };
  const snapshot = context.store.get(volume, request.snapshot);
  const next = { snapshot, identity: { id, generation }, isPlain: plain === true };
  const keepsLog = snapshot.log !== undefined && !plain && poolObstacle(context.host.root) === null;
  const kept = await replace(context, volume, { keep: { reason: keepAs, label, ...(fork && { fork }) }, next });
  settleFork(context, volume, snapshot.id);
  if (keepsLog) {
    context.store.note(volume, { logOf: { id, generation } });
    // The log of the new generation needs a snapshot to continue. The timer repeats this.
    await takeSnapshot(context, volume, { reason: 'timer' }).catch(() => {});
  }
  context.host.log(`${volume}: the snapshot ${snapshot.id} is now generation ${generation}`);
  return { kept };
}

/** Copies a live folder into the pool or out of it. It keeps its identity. */
export async function convertFolder(context: Context, volume: string, isPlain: boolean): Promise<void> {
  const keep = { reason: 'restore' } as const;
  const snapshot: Snapshot = { ...metaOf(context, volume, keep), kind: 'folder', marks: [], holds: [] };
  await replace(context, volume, {
    keep,
    next: { snapshot, identity: snapshot.volume, isPlain, from: context.live(volume) },
  });
}

export async function retire(
  context: Context,
  volume: string,
  { generation, keepAs, fork }: RetireRequest,
): Promise<Promoted> {
  await completePlan(context, volume);
  const present = inspectVolume(context.live(volume));
  if (present === null || (present.generation ?? 0) > generation) return { kept: null };
  const kept = await replace(context, volume, { keep: { reason: keepAs, ...(fork && { fork }) } });
  context.host.log(`${volume}: the live folder is now the snapshot ${kept}`);
  return { kept };
}

/** Marks the snapshots that were on this host at that time. Their holders have nothing left to do. */
export function markRemoved({ store }: Context, volume: string, removedAtMs: number): void {
  for (const snapshot of store.snapshots(volume)) {
    if (snapshot.removedAtMs === undefined && (snapshot.receivedAtMs ?? snapshot.atMs) <= removedAtMs)
      store.write(volume, { ...snapshot, holds: [], removedAtMs });
  }
}

export async function remove(context: Context, volume: string, scope?: Scope): Promise<void> {
  const { store, host } = context;
  await completePlan(context, volume);
  const folder = inspectVolume(context.live(volume));
  const isMeant = scope === undefined ? folder !== null : coversFolder(scope, folder);
  const kept = isMeant ? await replace(context, volume, { keep: { reason: 'removal' } }) : null;
  const [snapshots, removedAtMs] = [store.snapshots(volume), host.nowMs()];
  if (scope === undefined) return markRemoved(context, volume, removedAtMs);
  for (const each of new Set([...coveredSnapshots(scope, snapshots), ...snapshots.filter(({ id }) => id === kept)]))
    store.write(volume, { ...each, holds: [], removedAtMs });
}

export async function unremove(context: Context, volume: string, scope?: Scope): Promise<void> {
  const { store } = context;
  await completePlan(context, volume);
  const snapshots = store.snapshots(volume);
  const removed = removedSnapshots(scope, snapshots);
  const present = inspectVolume(context.live(volume));
  if (removed.length === 0) {
    if (scope !== undefined || present !== null || snapshots.length > 0) return;
    throw new KeeperError('missing', `this host has no removed volume ${volume}`);
  }
  const former = removed.filter(({ marks }) => marks.at(-1)?.reason === 'removal');
  const snapshot = former.findLast((each) => each.volume !== null) ?? former.at(-1);
  if (snapshot !== undefined && present !== null && present.id !== snapshot.volume?.id)
    throw new KeeperError(
      'conflict',
      `there is a new volume ${volume}; rename it first, or export the removed snapshot ${snapshot.id}`,
    );
  if (snapshot !== undefined && present === null) {
    const next = {
      snapshot,
      identity: snapshot.volume,
      isPlain: snapshot.kind === 'folder' && poolObstacle(context.host.root) === null,
    };
    await replace(context, volume, { keep: { reason: 'restore' }, next: { ...next, isRestored: true } });
  }
  for (const { removedAtMs: _, ...rest } of removed)
    if (store.find(volume, rest.id) !== null) store.write(volume, rest);
}

/** Call it in the turns of both volumes. */
export async function rename(context: Context, volume: string, to: string): Promise<void> {
  const exists = (name: string): boolean =>
    readVolumeRecord(context.live(name)) !== null ||
    existsSync(context.live(name)) ||
    context.store.snapshots(name).some(({ removedAtMs }) => removedAtMs === undefined);
  await completePlan(context, volume);
  if (!exists(volume)) {
    if (exists(to)) return;
    throw new KeeperError('missing', `this host has no volume ${volume}`);
  }
  if (exists(to)) throw new KeeperError('conflict', `this host has a volume ${to} already`);
  if (context.isPinned(volume) || context.isAtWork(`receive ${volume}`))
    throw new KeeperError('busy', `a snapshot of ${volume} is being transferred`);
  await change(context, volume, async () => ({ kind: 'rename', to }));
}

/** Renames what this host has of one volume. Under the new name, it may have received snapshots of it already. */
export async function renameWithin(context: Context, volume: string, to: string, scope: Scope): Promise<void> {
  const { store } = context;
  for (const name of [volume, to]) await completePlan(context, name);
  const hasFolder = coversFolder(scope, inspectVolume(context.live(volume)));
  const ids = coveredSnapshots(scope, store.snapshots(volume)).map(({ id }) => id);
  if (!hasFolder && ids.length === 0) return;
  if (hasFolder && inspectVolume(context.live(to)) !== null)
    throw new KeeperError('conflict', `this host has a volume ${to} already`);
  if (ids.some((id) => context.isPinned(volume, id)) || context.isAtWork(`receive ${volume}`))
    throw new KeeperError('busy', `a snapshot of ${volume} is being transferred`);
  const only = ids.filter((id) => store.find(to, id) === null);
  for (const id of ids) if (!only.includes(id)) await store.delete(volume, id);
  if (hasFolder) await change(context, volume, async () => ({ kind: 'rename', to, only }));
  else moveEntries(context, volume, to, only);
}
