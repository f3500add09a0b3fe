// Each range in use is a symbolic link `records-dir/ids/FIRST-ID` whose target is the name of its sandbox.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncFolder } from '../../base/replace-file.ts';
import type { IdMapRow } from './common.ts';

/** The relevant keys of a sandbox config. */
interface IdSettings {
  readonly idRanges: { readonly first: number; readonly count: number } | null;
  readonly recordsDir: string | null;
  readonly uidMap: readonly IdMapRow[];
}

export const idsPerRange = 65_536;

function ownerOf(link: string): string | null {
  try {
    return readlinkSync(link);
  } catch {
    return null;
  }
}

function claimed(dir: string): readonly number[] {
  try {
    return readdirSync(dir).map(Number);
  } catch {
    return [];
  }
}

/**
 * Returns the first id of the range that a sandbox has or would get, or null if none is free. The search begins at a
 * hash of the name, so a sandbox usually has the same ids on all hosts and its volumes can be copied between them.
 */
export function findIdRange(
  recordsDir: string,
  { first, count }: NonNullable<IdSettings['idRanges']>,
  sandbox: string,
): number | null {
  const dir = join(recordsDir, 'ids');
  const start = createHash('sha256').update(sandbox).digest().readUInt32BE();
  const candidate = (step: number): number => first + ((start + step) % count) * idsPerRange;
  const isOwn = (id: number): boolean => ownerOf(join(dir, `${id}`)) === sandbox;
  if (isOwn(candidate(0))) return candidate(0);
  const taken = claimed(dir);
  const own = taken.find(isOwn);
  if (own !== undefined) return own;
  for (let step = 0; step < count; step++) {
    if (taken.every((id) => !(Math.abs(id - candidate(step)) < idsPerRange))) return candidate(step);
  }
  return null;
}

function linkOf({ idRanges, recordsDir, uidMap: [row] }: IdSettings): string | null {
  return idRanges === null || recordsDir === null ? null : join(recordsDir, 'ids', `${row?.outside}`);
}

/** Call before a container of the sandbox starts. Returns an error message, or null on success. */
export function claimIdRange(config: IdSettings, sandbox: string): string | null {
  const link = linkOf(config);
  if (link === null || ownerOf(link) === sandbox) return null;
  try {
    mkdirSync(dirname(link), { recursive: true, mode: 0o755 });
    symlinkSync(sandbox, link);
    syncFolder(dirname(link));
    return null;
  } catch (error) {
    return `${link} cannot be created (${(error as NodeJS.ErrnoException).code})`;
  }
}

/** Call only when no process and no file has these ids. */
export function releaseIdRange(config: IdSettings, sandbox: string): void {
  const link = linkOf(config);
  if (link !== null && ownerOf(link) === sandbox) rmSync(link);
}
