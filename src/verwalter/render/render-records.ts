import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { parse } from '../../base/schema.ts';
import { readStoredFile } from '../../formats/stored-file.ts';
import { replaceDurably } from './file-journal.ts';
import type { RoleRecord } from './plan.ts';
import { renderedRolesSchema } from './stored.ts';

// Persists the roles that this node has rendered, so that a role deleted while the agent is down is cleaned up.

function fileOf(storageDir: string): string {
  return join(storageDir, 'render', 'roles.json');
}

export function loadRecords(storageDir: string, log: (line: string) => void): readonly RoleRecord[] {
  return readStoredFile(fileOf(storageDir), parseRecords, log) ?? [];
}

function parseRecords(bytes: Buffer): readonly RoleRecord[] {
  const stored = parse(renderedRolesSchema, parseJson(`${bytes}`));
  return stored.map((role) => ({ ...role, fingerprint: null, orphaned: false, touched: true, failure: null }));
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
