// The activities that a power cut interrupts, and the checks of their results.
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Snapshot } from '../../../../src/apps/storage/model/keeper-api.ts';
import { growPool, poolFileOf, shrinkPool, spaceOf } from '../../../../src/apps/storage/pool/pool.ts';
import { run } from '../../../../src/apps/storage/pool/programs.ts';
import { writeDurably } from '../../../../src/base/replace-file.ts';
import type { Copy, Work } from '../events.ts';
import { checkedRows, deploy, idsOf, query, rowsIn, servedVersion } from './apps.ts';
import { report, reported } from './console.ts';
import { command, eventually, host, root, smallPoolBytes } from './host.ts';

export const volume = 'notes/data';
/** Receives the snapshots of `volume`, as another host would. */
const mirror = 'mirror/data';
const ballast = join(root, '.ballast');
const { keeper } = host;

async function snapshotsOf(name: string): Promise<readonly Snapshot[]> {
  return (await keeper.list()).volumes[name]?.snapshots ?? [];
}

function folderOf(name: string, snapshot: string): string {
  return join(root, '.snapshots', name, snapshot, 'data');
}

export async function takeSnapshot(): Promise<string> {
  const [snapshot] = await keeper.snapshot([volume], { reason: 'copy', hold: 'soak' });
  return (snapshot as Snapshot).id;
}

export async function nextCopy(): Promise<Work> {
  const [snapshot, parent] = [await takeSnapshot(), (await snapshotsOf(mirror)).at(-1)?.id];
  return { activity: 'copy', snapshot, ...(parent !== undefined && { parent }) };
}

/** Continues at the byte that the keeper names. */
async function transfer({ snapshot, parent }: Copy): Promise<void> {
  const meta = (await snapshotsOf(volume)).find(({ id }) => id === snapshot);
  if (meta === undefined) throw new Error(`the held snapshot ${snapshot} is missing`);
  const base = parent === undefined ? {} : { parent };
  const offset = await keeper.received(mirror, { snapshot, ...base });
  await keeper.receive(mirror, { meta, offset, ...base }, await keeper.send(volume, { snapshot, offset, ...base }));
}

export function isPoolLarge(): boolean {
  return statSync(poolFileOf(root)).size > smallPoolBytes;
}

/** Puts data at the end of the pool, so that the next shrinking has to move it. */
export async function occupyEnd(): Promise<void> {
  const filler = join(root, '.filler');
  rmSync(filler, { force: true });
  await run('fallocate', '--length', String(smallPoolBytes), filler);
  await writeDurably(ballast, randomBytes(2 ** 22));
  rmSync(filler);
  await run('btrfs', 'filesystem', 'sync', root);
}

/** It also completes work that was interrupted. */
export function perform(work: Work): Promise<void> {
  return reported(work, () => {
    switch (work.activity) {
      case 'growth':
        return growPool(root, isPoolLarge() ? 0 : smallPoolBytes);
      case 'shrinking':
        return shrinkPool(root, smallPoolBytes);
      case 'copy':
        return transfer(work);
      case 'restore':
        return command(`volumes restore ${volume} --at ${work.snapshot} --yes`);
      case 'deployment':
        return deploy('site', work.version);
      default:
        return work satisfies never;
    }
  });
}

export async function checkPool(): Promise<void> {
  await eventually('the file system fills the pool file', async () => {
    const [file, { bytes }] = [statSync(poolFileOf(root)).size, spaceOf(root)];
    if (file !== bytes) throw new Error(`the file has ${file} bytes, and the file system ${bytes}`);
  });
  // btrfs compares what it reads with its checksums.
  if (existsSync(ballast)) readFileSync(ballast);
  await run('btrfs', 'device', 'stats', '--check', root);
}

export async function checkCopy({ snapshot }: Copy): Promise<void> {
  if (!(await snapshotsOf(mirror)).some(({ id }) => id === snapshot))
    throw new Error(`the acknowledged copy ${snapshot} is missing`);
  await run('diff', '--recursive', folderOf(volume, snapshot), folderOf(mirror, snapshot));
}

/** `versions`: the last acknowledged one, and one whose deployment was interrupted. */
export async function checkSite(versions: readonly number[]): Promise<void> {
  const served = await eventually('the start of site', servedVersion);
  if (!versions.includes(served)) throw new Error(`site serves version ${served}, not ${versions.join(' or ')}`);
}

export async function reportRows(): Promise<void> {
  const ids = idsOf(await eventually('the start of notes', () => query(checkedRows)));
  const kept = (await snapshotsOf(volume)).filter(({ marks }) => marks.some(({ reason }) => reason === 'restore'));
  // A restore that was interrupted and repeated has kept two.
  report({ kind: 'rows', ids, saved: kept.slice(-2).flatMap(({ id }) => rowsIn(folderOf(volume, id))) });
}
