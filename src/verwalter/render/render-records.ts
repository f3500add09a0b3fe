import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { readStoredFile } from '../../formats/stored-file.ts';
import { replaceDurably } from './file-journal.ts';
import { type RoleRecord, readRecords } from './plan.ts';

// Persists the roles that this node has rendered, so that a role deleted while the agent is down is cleaned up.

function fileOf(storageDir: string): string {
  return join(storageDir, 'render', 'roles.json');
}

export function loadRecords(storageDir: string, log: (line: string) => void): readonly RoleRecord[] {
  return readStoredFile(fileOf(storageDir), parseRecords, log) ?? [];
}

function parseRecords(bytes: Buffer): readonly RoleRecord[] {
  const stored = parseJson(`${bytes}`);
  const records = readRecords(stored);
  if (!Array.isArray(stored) || stored.length !== records.length) throw new Error('it is no list of rendered roles');
  return records;
}

/** Returns an error text, or null on success. */
export function saveRecords(storageDir: string, records: Iterable<RoleRecord>): string | null {
  try {
    mkdirSync(join(storageDir, 'render'), { recursive: true, mode: 0o700 });
    const stored = [...records]
      .filter((record) => record.touched)
      .map(({ role, template, variables }) => ({ role, template, variables }));
    const [file, bytes] = [fileOf(storageDir), Buffer.from(JSON.stringify(stored))];
    // Most schedules change no role of this node, and the control loop would wait for the disk.
    if (!existsSync(file) || !readFileSync(file).equals(bytes)) replaceDurably(file, bytes, 0o600);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
