import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { keptFilesIn, readStoredFile } from '../../formats/stored-file.ts';
import { replaceDurably } from '../render/file-journal.ts';
import { readSchedule, type Schedule } from './schedule.ts';
import { scheduleText } from './schedule-text.ts';
import { snapshotPattern } from './snapshots.ts';

function fileOf(storageDir: string): string {
  return join(storageDir, 'schedule', 'schedule.json');
}

/** Outside the folder of the schedule, which may be lost as a whole. Backups omit `render`, and a restore discards it. */
function copyOf(storageDir: string): string {
  return join(storageDir, 'render', 'schedule-copy.json');
}

/** An operator creates this file to give a lost schedule up. */
export function startEmptyFileOf(storageDir: string): string {
  return join(storageDir, 'start-empty');
}

/** Whether the file was there. It counts only once. Throws system errors. */
export function takeStartEmpty(storageDir: string): boolean {
  const isThere = existsSync(startEmptyFileOf(storageDir));
  if (isThere) rmSync(startEmptyFileOf(storageDir));
  return isThere;
}

export function loadScheduleCopy(storageDir: string, report: (line: string) => void): Schedule | null {
  return readStoredFile(copyOf(storageDir), parseSchedule, report);
}

/** Whether a copy, a snapshot or a damaged file shows that this node has had a schedule. */
export function hasScheduleTraces(storageDir: string): boolean {
  if (existsSync(copyOf(storageDir)) || existsSync(fileOf(storageDir)) || hasDamagedSchedule(storageDir)) return true;
  try {
    return readdirSync(dirname(fileOf(storageDir))).some((name) => snapshotPattern.test(name));
  } catch {
    return false;
  }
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
  if ('error' in schedule) throw schedule.cause ?? new Error(schedule.error);
  return schedule;
}

/** Throws system errors. */
export function saveSchedule(storageDir: string, schedule: Schedule): void {
  const bytes = bytesOf(schedule);
  try {
    write(fileOf(storageDir), bytes);
  } finally {
    writeCopy(storageDir, bytes);
  }
}

/** Keeps a schedule that the given version is about to convert, in the format of schedule.json. Throws system errors. */
export function keepBeforeConversion(storageDir: string, version: string, schedule: Schedule): void {
  write(join(storageDir, 'schedule', `before-${version}.json`), bytesOf(schedule));
}

/** A restore or another version may have changed the schedule without its copy. Throws system errors. */
export function updateScheduleCopy(storageDir: string, schedule: Schedule): void {
  const [file, bytes] = [copyOf(storageDir), bytesOf(schedule)];
  if (!existsSync(file) || !readFileSync(file).equals(bytes)) writeCopy(storageDir, bytes);
}

function writeCopy(storageDir: string, bytes: Buffer): void {
  try {
    write(copyOf(storageDir), bytes);
  } catch (error) {
    // An outdated copy is worse than none.
    rmSync(copyOf(storageDir), { force: true });
    throw error;
  }
}

function bytesOf({ timestamp, hash, data, origin }: Schedule): Buffer {
  const [stamp, end] = [JSON.stringify({ timestamp, hash }), JSON.stringify({ origin })];
  return Buffer.from(`${stamp.slice(0, -1)},"data":${scheduleText(data).json},${end.slice(1)}`);
}

function write(file: string, bytes: Buffer): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  replaceDurably(file, bytes, 0o600);
}
