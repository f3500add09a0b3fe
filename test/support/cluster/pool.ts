import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { mountOf } from '../../../src/apps/storage/pool/btrfs.ts';
import { createPool } from '../../../src/apps/storage/pool/create-pool.ts';
import { allowDiscards, missingPrograms } from '../../../src/apps/storage/pool/pool.ts';
import { mountsBelowFolder } from '../../../src/lithos/volumes/folders.ts';
import { hasProgram } from '../../../src/lithos/volumes/pool.ts';

export interface TestPool {
  /** Default: 512 MiB. */
  readonly bytes?: number;
  /** Default: it does not grow. */
  readonly maxBytes?: number;
}

/** Why no pool can be made here; null: it can. */
export function poolsObstacle(): string | null {
  if (process.getuid?.() !== 0) return 'needs root';
  if (missingPrograms() !== null || !hasProgram('zstd')) return 'needs the packages btrfs-progs and zstd';
  return existsSync('/dev/loop-control') ? null : 'needs loop devices';
}

/** Mounts a new pool on a folder of volumes, as `stellwerk setup` does. */
export async function createTestPool(
  root: string,
  { bytes = 512 * 2 ** 20, maxBytes = bytes }: TestPool = {},
): Promise<void> {
  mkdirSync(root, { recursive: true });
  await createPool(root, { bytes, maxBytes }, () => {});
}

/** The kernel frees the loop device when the last namespace with a copy of the mount has ended. */
export function detachPool(root: string): void {
  if (!existsSync(root) || mountsBelowFolder(root).length === 0) return;
  allowDiscards(mountOf(root).source, true);
  execFileSync('umount', ['--lazy', root]);
}
