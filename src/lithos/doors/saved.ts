import { readFileSync } from 'node:fs';
import { replaceFile } from '../../base/replace-file.ts';
import { parseShallowJson } from '../../base/shallow-json.ts';
import type { DoorTable } from './api.ts';
import type { Uplink } from './forwarding.ts';
import type { Lease } from './lease.ts';

/** doors.json of runtime-dir: what the next tree needs to write the same packet filter. */
export interface SavedDoors {
  readonly table: DoorTable | null;
  readonly leases: readonly Lease[];
  /** See freePlace. */
  readonly cursor: number;
  readonly uplinks: readonly Uplink[];
  readonly hasAgent: boolean;
}

const format = 1;

export function readSavedDoors(path: string): SavedDoors {
  try {
    const saved = parseShallowJson(readFileSync(path, 'utf8')) as SavedDoors & { readonly format: unknown };
    if (saved.format === format) return saved;
  } catch {
    // This is the first tree since the host started.
  }
  return { table: null, leases: [], cursor: 0, uplinks: [], hasAgent: false };
}

export function saveDoors(path: string, saved: SavedDoors): void {
  replaceFile(path, JSON.stringify({ format, ...saved }), { mode: 0o600, temporary: `${path}.new`, durable: false });
}
