// Lists the last changes of subvolumes only if btrfs has begun a transaction since the last time.
import { join } from 'node:path';
import { readIfThere } from '../../../lithos/instance/state-dirs.ts';
import { lastChanges } from './btrfs.ts';
import { knownSysfsOf } from './pool.ts';
import { syncDisk } from './programs.ts';

type Changes = ReadonlyMap<string, number>;

/** By root. `transaction` was committed when the changes were listed. */
const listed = new Map<string, { readonly transaction: string; readonly changes: Changes }>();

/** Names the newest transaction, which may still be open. Null: Linux before 5.11 does not tell it. */
function transactionOf(root: string): string | null {
  const folder = knownSysfsOf(root);
  const number = folder && readIfThere(join(folder, 'generation'));
  return number && `${folder} ${number}`;
}

/** As `lastChanges`. Writes that are not committed may be missing. */
export async function committedChanges(root: string): Promise<Changes> {
  const known = listed.get(root);
  return known?.transaction === transactionOf(root) ? known.changes : lastChanges(root);
}

/** Commits all writes first. This costs nothing on an idle pool. */
export async function allChanges(root: string): Promise<Changes> {
  const transaction = transactionOf(root);
  await syncDisk(root);
  const changes = await committedChanges(root);
  // A transaction that has begun meanwhile can still get changes without getting another number.
  if (transaction !== null && transaction === transactionOf(root)) listed.set(root, { transaction, changes });
  return changes;
}
