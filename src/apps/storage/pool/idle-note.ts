// Lets the agent know the list of an idle keeper without starting it. The agent may read the folders of root.
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { diskOf, spareBytes } from '../../../base/disk-budget.ts';
import { parseJson } from '../../../base/json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import { idleNoteOf } from '../../../lithos/daemons/idle-keeper.ts';
import { readIfThere } from '../../../lithos/instance/state-dirs.ts';
import { plainFolderOf, snapshotsName } from '../../../lithos/volumes/pool.ts';
import type { KeeperList, PoolState } from '../model/keeper-api.ts';
import { isSettled, listAfter } from './idle-plan.ts';
import { quotasMark } from './limits.ts';
import { hasHoles, poolFileOf, poolState } from './pool.ts';
import { idleNoteSchema } from './stored.ts';

export type IdleNote = Parsed<typeof idleNoteSchema>;

/** lithos has the id ranges of all apps in the first one. */
const foreignNames = ['.lithos', 'lost+found'] as const;

/** Removed volumes leave the empty folders of their apps. Throws if a folder cannot be read. */
function hasOnlyEmptyFolders(folder: string, ...ignored: readonly string[]): boolean {
  return readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !ignored.includes(name))
    .every((entry) => entry.isDirectory() && readdirSync(join(folder, entry.name)).length === 0);
}

/** Null unless the disk has no work for a keeper. Records, lock files and unfinished work count as well as volumes. */
export function vacantPool(root: string): PoolState | null {
  const plain = plainFolderOf(root);
  const isEmpty =
    hasOnlyEmptyFolders(root, snapshotsName, ...foreignNames) &&
    hasOnlyEmptyFolders(join(root, snapshotsName), quotasMark) &&
    (statSync(plain, { throwIfNoEntry: false }) === undefined || hasOnlyEmptyFolders(plain));
  if (!isEmpty) return null;
  const pool = poolState(root);
  if (pool.kind === 'file' && hasHoles(root)) return null;
  return isSettled(pool, pool.kind === 'file' ? spareBytes(diskOf(poolFileOf(root))) : 0) ? pool : null;
}

/** Null deletes it. */
export function writeIdleNote(runtimeDir: string, note: IdleNote | null): void {
  const [file, text] = [idleNoteOf(runtimeDir), JSON.stringify(note)];
  if (note === null) rmSync(file, { force: true });
  else if (readIfThere(file) !== text) replaceFile(file, text, { durable: false });
}

/** Null: the keeper must be asked. */
export function idleList(runtimeDir: string): KeeperList | null {
  try {
    const { root, pool } = parse(idleNoteSchema, parseJson(readFileSync(idleNoteOf(runtimeDir), 'utf8')));
    const now = vacantPool(root);
    return now && listAfter(pool, now);
  } catch {
    return null;
  }
}
