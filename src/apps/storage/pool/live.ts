// Replaces and renames live folders. While a volume has its lock file, lithos starts no container with it. Before the
// first change, the lock file gets a plan, which the next keeper completes if this one is interrupted.

import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { replaceFile, syncFolder } from '../../../base/replace-file.ts';
import type { Parsed } from '../../../base/schema.ts';
import { mountsBelowFolder } from '../../../lithos/volumes/folders.ts';
import {
  backingOf,
  bindPlain,
  isLogMount,
  lockPathOf,
  renameFolder,
  unbindPlain,
} from '../../../lithos/volumes/pool.ts';
import { recordPathOf, refuseNewerRecord, writeVolumeRecord } from '../../../lithos/volumes/record.ts';
import { KeeperError } from '../model/keeper-api.ts';
import type { Context } from './context.ts';
import { removeWithLog } from './log/outside.ts';
import { syncDisk } from './programs.ts';
import { planFile, type planSchema } from './stored.ts';

export type Plan = Parsed<typeof planSchema>;

/** From now on, lithos starts no container with the volume. Call it in the turn of the volume. */
export async function forbidStarts(context: Context, volume: string): Promise<void> {
  const path = context.live(volume);
  // An earlier plan may have failed, for example on a full disk.
  await completePlan(context, volume);
  if (existsSync(lockPathOf(path))) throw new KeeperError('busy', `${volume} is being exported`);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  // The files may have set-id bits. lithos opens the folder to the app at each start.
  chmodSync(dirname(path), statSync(dirname(path)).mode & 0o710);
  replaceFile(lockPathOf(path), '', { durable: false });
}

/** Refuses if a container still has the volume after `waitMs`. Only `forbidStarts` makes the answer last. */
export async function untilUnused({ host }: Context, volume: string, waitMs = 0, signal?: AbortSignal): Promise<void> {
  for (const endMs = performance.now() + waitMs; await host.isBusy(volume); await sleep(100, undefined, { signal }))
    if (performance.now() >= endMs) throw new KeeperError('busy', `a container is using ${volume}`);
}

/** Takes the volume from lithos until `unlock`. Call it in the turn of the volume. */
export async function lock(context: Context, volume: string, waitMs = 0): Promise<void> {
  await forbidStarts(context, volume);
  await untilUnused(context, volume, waitMs).catch((error: unknown) => {
    unlock(context.live(volume));
    throw error;
  });
}

export function unlock(path: string): void {
  rmSync(lockPathOf(path), { force: true });
}

/** Throws for a damaged plan. Without one, the keeper would delete the folders that the plan is about to move. */
export function planOf(path: string): Plan | null {
  const text = existsSync(lockPathOf(path)) ? readFileSync(lockPathOf(path), 'utf8') : '';
  return text === '' ? null : planFile.parse(text);
}

/** Locks the volume, and carries out the plan that `prepare` returns. */
export async function change(context: Context, volume: string, prepare: () => Promise<Plan>): Promise<void> {
  const path = context.live(volume);
  refuseNewerRecord(path);
  await lock(context, volume);
  try {
    const [mount] =
      existsSync(path) && !existsSync(backingOf(path))
        ? mountsBelowFolder(path).filter((each) => !isLogMount(context.host.root, each))
        : [];
    const ownDisk = mountsBelowFolder(dirname(path)).find((each) => each === realpathSync(dirname(path)));
    if ((mount ?? ownDisk) !== undefined)
      throw new KeeperError(
        'unsupported',
        `${mount ?? ownDisk} is a mount point, so the folder of ${volume} cannot be replaced`,
      );
    replaceFile(lockPathOf(path), planFile.text(await prepare()), { durable: true });
  } catch (error) {
    if (planOf(path) === null) unlock(path);
    throw error;
  }
  await completePlan(context, volume);
}

function moveDurably(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true, mode: 0o700 });
  renameSync(from, to);
  for (const path of [to, from]) syncFolder(dirname(path));
}

/** Each step finds out from the disk whether it is done. */
export async function completePlan(context: Context, volume: string): Promise<void> {
  const path = context.live(volume);
  const plan = planOf(path);
  if (plan === null) return;
  if (plan.kind === 'rename') completeRename(context, volume, plan.to, plan.only);
  else {
    const { away, next } = plan;
    const isPlaced = next !== null && !existsSync(next.path);
    if (away !== null && !isPlaced) {
      const isBound = existsSync(backingOf(path));
      if (isBound) {
        unbindPlain(path);
        moveDurably(backingOf(path), away);
      }
      // The plan was made after a snapshot with the log.
      else if (existsSync(path)) await removeWithLog(context.host.root, path, async () => moveDurably(path, away));
    }
    if (next !== null && !isPlaced) moveDurably(next.path, next.isBound ? backingOf(path) : path);
    if (next?.isBound) bindPlain(path);
    if (next?.record) writeVolumeRecord(path, next.record);
    else rmSync(recordPathOf(path), { force: true });
  }
  await syncDisk(dirname(path));
  unlock(path);
  syncFolder(dirname(path));
}

/** Moves those of these entries of the store that are still there. */
export function moveEntries({ store }: Context, volume: string, to: string, names: readonly string[]): void {
  for (const name of names.filter((each) => existsSync(store.path(volume, each))))
    moveDurably(store.path(volume, name), store.path(to, name));
  store.forget();
}

function completeRename(context: Context, volume: string, to: string, only: readonly string[] | undefined): void {
  const { store, host } = context;
  const [from, target] = [join(host.root, volume), join(host.root, to)];
  if (existsSync(from) || existsSync(backingOf(from))) renameFolder(from, target);
  if (existsSync(backingOf(target))) bindPlain(target);
  if (existsSync(recordPathOf(from))) renameSync(recordPathOf(from), recordPathOf(target));
  if (only !== undefined) {
    moveEntries(context, volume, to, [...only, 'notes.json']);
    return;
  }
  for (const name of existsSync(store.path(volume)) ? readdirSync(store.path(volume)) : []) {
    if (name.startsWith('.')) continue;
    mkdirSync(store.path(to), { recursive: true, mode: 0o700 });
    renameSync(store.path(volume, name), store.path(to, name));
  }
  rmSync(store.path(volume), { recursive: true, force: true });
  store.forget();
}
