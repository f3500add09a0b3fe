import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../canonical.ts';
import { replaceDurably } from './file-journal.ts';
import { type RoleRecord, readRecords } from './plan.ts';

// Which roles this node has rendered, in a file: one that leaves while the agent is down is removed all the same.

function fileOf(storageDir: string): string {
  return join(storageDir, 'render', 'roles.json');
}

export function loadRecords(storageDir: string): readonly RoleRecord[] {
  try {
    return readRecords(parseJson(readFileSync(fileOf(storageDir), 'utf8')));
  } catch {
    return [];
  }
}

/** Why it could not be written; null: it was. */
export function saveRecords(storageDir: string, records: Iterable<RoleRecord>): string | null {
  try {
    mkdirSync(join(storageDir, 'render'), { recursive: true, mode: 0o700 });
    const stored = [...records]
      .filter((record) => record.touched)
      .map(({ role, template, variables }) => ({ role, template, variables }));
    replaceDurably(fileOf(storageDir), Buffer.from(JSON.stringify(stored)), 0o600);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
