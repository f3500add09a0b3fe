import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../canonical.ts';
import { replaceDurably } from '../render/file-journal.ts';
import { readSchedule, type Schedule } from './schedule.ts';

function fileOf(storageDir: string): string {
  return join(storageDir, 'schedule', 'schedule.json');
}

/** Returns this node's last schedule, null if there is none, or an error if it is damaged. */
export function loadSchedule(storageDir: string): Schedule | null | { readonly error: string } {
  const file = fileOf(storageDir);
  try {
    const schedule = readSchedule(parseJson(readFileSync(file, 'utf8')));
    return 'error' in schedule ? { error: `${file}: ${schedule.error}` } : schedule;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    return { error: `${file}: ${(error as Error).message}` };
  }
}

/** Throws system errors. */
export function saveSchedule(storageDir: string, schedule: Schedule): void {
  mkdirSync(join(storageDir, 'schedule'), { recursive: true, mode: 0o700 });
  const { timestamp, hash, data, origin } = schedule;
  replaceDurably(fileOf(storageDir), Buffer.from(JSON.stringify({ timestamp, hash, data, origin })), 0o600);
}
