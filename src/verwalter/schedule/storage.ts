import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { keptFilesIn, readStoredFile } from '../../base/stored-file.ts';
import { replaceDurably } from '../render/file-journal.ts';
import { readSchedule, type Schedule } from './schedule.ts';

function fileOf(storageDir: string): string {
  return join(storageDir, 'schedule', 'schedule.json');
}

/** This node's last schedule. Null if there is none, or if it is damaged. */
export function loadSchedule(storageDir: string, report: (line: string) => void): Schedule | null {
  return readStoredFile(fileOf(storageDir), parseSchedule, report);
}

/** The same for programs other than the agent: it leaves a damaged file where it is. */
export function peekSchedule(storageDir: string): Schedule | null {
  try {
    return parseSchedule(readFileSync(fileOf(storageDir)));
  } catch {
    return null;
  }
}

/** True until the operator deletes the file that was moved aside. */
export function hasDamagedSchedule(storageDir: string): boolean {
  return keptFilesIn(dirname(fileOf(storageDir))).length > 0;
}

function parseSchedule(bytes: Buffer): Schedule {
  const schedule = readSchedule(parseJson(`${bytes}`));
  if ('error' in schedule) throw new Error(schedule.error);
  return schedule;
}

/** Throws system errors. */
export function saveSchedule(storageDir: string, schedule: Schedule): void {
  mkdirSync(join(storageDir, 'schedule'), { recursive: true, mode: 0o700 });
  const { timestamp, hash, data, origin } = schedule;
  replaceDurably(fileOf(storageDir), Buffer.from(JSON.stringify({ timestamp, hash, data, origin })), 0o600);
}
