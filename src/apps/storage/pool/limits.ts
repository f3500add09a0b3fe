// Limits the size of live subvolumes with quota groups of btrfs. They make snapshots slower, so they are switched on
// only while a volume has a limit. Simple quotas would charge a volume for data that only its snapshots have.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isSubvolume } from '../../../lithos/volumes/pool.ts';
import { describeSubvolume } from './btrfs.ts';
import type { Context } from './context.ts';
import { poolObstacle } from './pool.ts';
import { run } from './programs.ts';
import { volumesBelow } from './store.ts';

/** In the folder of the snapshots, while quotas are on because of the keeper. */
export const quotasMark = '.quotas';

/** Makes the kernel enforce the limit in the notes of a volume, or none. */
export function applyLimit(context: Context, volume: string): Promise<void> {
  const { store, host } = context;
  const path = context.live(volume);
  // Quotas that the administrator has switched on stay on.
  const ownMark = join(store.folder, quotasMark);
  return context.inTurn('limits', async () => {
    if (!isSubvolume(path) || poolObstacle(host.root) !== null) return;
    const { limitBytes } = store.notes(volume);
    if (limitBytes === undefined && !existsSync(ownMark) && !existsSync(store.path(volume, '.limited'))) return;
    const isOn = await run('btrfs', 'qgroup', 'show', host.root).then(Boolean, () => false);
    if (!isOn && limitBytes !== undefined) {
      writeFileSync(ownMark, '');
      await run('btrfs', 'quota', 'enable', host.root);
    }
    if (limitBytes !== undefined) writeFileSync(store.path(volume, '.limited'), '');
    if (isOn || limitBytes !== undefined) {
      const { id } = await describeSubvolume(path);
      await run('btrfs', 'qgroup', 'limit', String(limitBytes ?? 'none'), `0/${id}`, host.root);
    }
    if (limitBytes !== undefined) return;
    rmSync(store.path(volume, '.limited'), { force: true });
    const isNeeded = volumesBelow(host.root).some((each) => store.notes(each).limitBytes !== undefined);
    if (isNeeded || !existsSync(ownMark)) return;
    await run('btrfs', 'quota', 'disable', host.root);
    rmSync(ownMark);
  });
}

/** What counts towards the limit of a live subvolume, as of the last commit. Null: quotas are off. */
export async function chargedBytesOf(path: string): Promise<number | null> {
  const shown = await run('btrfs', 'qgroup', 'show', '--raw', '-f', path).catch(() => '');
  const bytes = /^0\/\d+\s+(\d+)/m.exec(shown)?.[1];
  return bytes === undefined ? null : Number(bytes);
}

/**
 * The kernel stops counting after some operations, such as the deletion of a large snapshot, until the next scan.
 * Groups of deleted snapshots stay behind on older kernels.
 */
export function repairQuotas(context: Context): Promise<void> {
  const { store, host } = context;
  return context.inTurn('limits', async () => {
    if (!existsSync(join(store.folder, quotasMark))) return;
    const shown = await run('sh', '-c', 'btrfs qgroup show "$1" 2>&1', 'sh', host.root);
    if (/inconsistent/.test(shown)) await run('btrfs', 'quota', 'rescan', host.root).catch(() => {});
    if (/<stale>/.test(shown)) await run('btrfs', 'qgroup', 'clear-stale', host.root).catch(() => {});
  });
}
