// Creates the folder of a new volume on btrfs: a subvolume, or for a plain volume a folder outside the pool.
import { chmodSync, chownSync, existsSync, mkdirSync, renameSync, rmdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { syncFolder } from '../../base/replace-file.ts';
import { backingOf, bindPlain, hasProgram, isOnBtrfs, plainFolderOf, rootOf } from './pool.ts';
import { inspectFolder, type VolumeRecord } from './record.ts';
import type { Work } from './work.ts';

/** Null: it exists, or the start creates an ordinary folder. */
export function kindToCreate(path: string, record: VolumeRecord | null): 'subvolume' | 'plain' | null {
  if (record?.folder !== null || process.getuid?.() !== 0 || !isOnBtrfs(dirname(path))) return null;
  const folder = inspectFolder(path);
  if (record.plain) return folder?.isEmpty !== false && existsSync(plainFolderOf(rootOf(path))) ? 'plain' : null;
  return folder === null && hasProgram('btrfs') ? 'subvolume' : null;
}

export async function createVolumeFolder(
  path: string,
  kind: 'subvolume' | 'plain',
  { uid, gid, mode }: { readonly uid: number; readonly gid: number; readonly mode: number },
  work: Work,
): Promise<void> {
  // A subvolume gets its name last, so that an interrupted start cannot leave one that belongs to root.
  const made = kind === 'plain' ? backingOf(path) : join(dirname(path), `.${basename(path)}.new`);
  if (kind === 'plain') mkdirSync(made, { recursive: true, mode: 0o700 });
  else {
    if (existsSync(made)) rmdirSync(made);
    await work.run('btrfs', ['subvolume', 'create', made]);
  }
  chownSync(made, uid, gid);
  chmodSync(made, mode);
  if (kind === 'plain') {
    for (const folder of [dirname(made), dirname(dirname(made))]) syncFolder(folder);
    bindPlain(path);
  } else renameSync(made, path);
  syncFolder(dirname(path));
}
