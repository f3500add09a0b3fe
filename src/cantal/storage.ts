import { statSync, truncateSync } from 'node:fs';
import { type FileHandle, link, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { writeDurably } from '../base/replace-file.ts';
import { refuseNewerMagic } from '../formats/magic.ts';
import { readStoredFile } from '../formats/stored-file.ts';
import { freeBuffer, type Scanner } from '../native/scanner.ts';
import { journalFiles, startJournal } from './journal.ts';

/** The last snapshot on disk. */
export interface StorageStatus {
  /** When it was started, in milliseconds since the epoch. */
  readonly time: number;
  /** Time of its newest scan. */
  readonly timestamp: number;
  /** Time until it was on disk, in ms. */
  readonly duration: number;
  /** In bytes. */
  readonly size: number;
}

export interface StorageOptions {
  readonly scanner: Pick<Scanner, 'saveHistory' | 'restoreHistory' | 'snapshot' | 'takeJournal' | 'restoreJournal'>;
  readonly folder: string;
  readonly keepHistoryMs: number;
  readonly log: (message: string) => void;
  /** Called if no more snapshots are possible because of an error in this process; default: logs it. */
  readonly ended?: (error: Error) => void;
  /** For tests; default 60 s. */
  readonly everyMs?: number;
  /** For tests; default 256 MiB. */
  readonly maxBytes?: number;
}

export interface Storage {
  /**
   * Must be called after each scan. Stores the scan on disk, so that almost nothing is lost if the process is killed.
   * Resolves when that is done; callers need not wait.
   */
  scanned(): Promise<void>;
  /** Null until the first snapshot is on disk. */
  status(): StorageStatus | null;
  /** Writes a last snapshot and stops. */
  stop(): Promise<void>;
}

const current = 'current.history';
const hourly = /^hourly-(\d+)\.history$/;
const msPerHour = 3_600_000;
const msPerMinute = 60_000;
const hoursKept = 36;
const usualEveryMs = 60_000;
/** Ten times as much as 10 000 metrics need. */
const usualMaxBytes = 256 * 1024 * 1024;
/** If more than this is left at the start, the first snapshot is written at once. */
const maxJournalLeftBytes = 1024 * 1024;
/** A problem is logged again only after it has ended. */
type Mishap = 'none' | 'write' | 'size';

/**
 * Restores the history of the last run: the last snapshot and the scans after it. Must be called before the first scan.
 * Throws only `NewerFormat`, and logs other errors.
 */
export function restoreHistory(options: StorageOptions, nowMs: () => number = Date.now): void {
  restoreSnapshot(options, nowMs);
  for (const name of journalFiles) restoreJournal(options, join(options.folder, name), nowMs);
}

function restoreJournal({ scanner, log }: StorageOptions, path: string, nowMs: () => number): void {
  const bytes = readStoredFile(path, (all) => all, log);
  if (bytes === null) return;
  const { bytes: sound } = scanner.restoreJournal(bytes, nowMs());
  if (sound === bytes.length) return;
  try {
    // Removes the damaged end, because records appended after it would be unreadable.
    truncateSync(path, sound);
    log(`${path} is damaged: its last ${bytes.length - sound} bytes are ignored`);
  } catch (error) {
    log(`${path} is damaged, and cannot be cut: ${(error as Error).message}`);
  }
}

function restoreSnapshot({ scanner, folder, log }: StorageOptions, nowMs: () => number): void {
  const path = join(folder, current);
  const restore = (bytes: Buffer): number => {
    refuseNewerMagic('history', bytes);
    // The scanner compares this time with the boot clock. An earlier reading would look like a clock that was set back.
    const { problem, movedMs } = scanner.restoreHistory(bytes, nowMs());
    freeBuffer(bytes);
    if (problem !== null) throw new Error(problem);
    return movedMs;
  };
  const movedMs = readStoredFile(path, restore, (line) => log(`${line}, the history starts empty`)) ?? 0;
  if (movedMs === 0) return;
  const way = movedMs > 0 ? 'forward' : 'back';
  log(`${path}: the clock was set ${way} by ${Math.abs(movedMs)} ms since: the history moves with it`);
}

/**
 * Writes the history once a minute to a new file, which then replaces the old one. If the disk is slow, snapshots are
 * written less often and never queue up. If an hour or more is kept, the first snapshot of each hour is stored for 36
 * hours.
 */
export function startStorage(options: StorageOptions): Storage {
  const { scanner, folder, keepHistoryMs, log, everyMs = usualEveryMs, maxBytes = usualMaxBytes } = options;
  let status: StorageStatus | null = null;
  let mishap: Mishap = 'none';
  let stopping = false;
  let running: Promise<void> = Promise.resolve();
  let busy = false;
  let saved = false;
  const journal = startJournal(options);

  const fails = (what: Mishap, message: string): void => {
    if (mishap !== what) log(message);
    mishap = what;
  };

  const save = async (): Promise<void> => {
    saved = false;
    const time = Date.now();
    const begun = performance.now();
    const { timestamp } = scanner.snapshot();
    if (timestamp === 0) return;
    const path = join(folder, current);
    let size = 0;
    let broken: Error | null = null;
    const write = async ({ fd }: FileHandle): Promise<void> => {
      const written = await scanner.saveHistory(fd, maxBytes).catch((error: Error) => {
        broken = error;
        throw error;
      });
      ({ size } = written);
      if (size > maxBytes) throw new Error(`the history takes ${size} bytes, and ${maxBytes} are allowed`);
      if (written.failure !== null) throw new Error(`${written.failure.code}: ${written.failure.message}`);
    };
    // Uses only asynchronous calls, so that a hanging disk blocks just one thread of the pool.
    try {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await writeDurably(path, write, 0o600);
      if (keepHistoryMs >= msPerHour) await keepHourly(folder, path, time);
      status = { time, timestamp, duration: Math.round(performance.now() - begun), size };
      mishap = 'none';
      saved = true;
      await journal.behind();
    } catch (error) {
      const { message } = error as Error;
      if (broken !== null && options.ended !== undefined) options.ended(broken);
      else if (size > maxBytes) fails('size', `${path} is not written: ${message}`);
      else fails('write', `${path} cannot be written, the former one stays: ${message}`);
    }
  };

  const begin = (): void => {
    if (busy || stopping) return;
    busy = true;
    running = save().finally(() => {
      busy = false;
    });
  };
  const timer = setInterval(begin, everyMs);
  // Agents that run for less than a minute never write a snapshot, so their journal grows.
  let due = journalBytes(folder) > maxJournalLeftBytes;
  return {
    status: () => status,
    scanned() {
      const written = journal.write();
      if (due) begin();
      due = false;
      return written;
    },
    async stop() {
      if (stopping) return;
      stopping = true;
      clearInterval(timer);
      await running;
      await save();
      await journal.stop(saved);
    },
  };
}

function journalBytes(folder: string): number {
  return journalFiles.reduce(
    (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

async function keepHourly(folder: string, path: string, nowMs: number): Promise<void> {
  const hour = Math.floor(nowMs / msPerHour);
  const place = join(folder, `hourly-${hour}.history`);
  const kept = (await readdir(folder)).flatMap((name) => hourly.exec(name)?.[1] ?? []).map(Number);
  // A snapshot of the current hour that is newer than now was written while the clock was ahead. If there are later
  // ones, the current clock is wrong.
  if (kept.includes(hour) && kept.every((of) => of <= hour) && (await stat(place)).mtimeMs > nowMs + msPerMinute) {
    await rm(place, { force: true });
  }
  // Creates a link, because the next snapshot replaces the name `current` but not the file. An existing link is from
  // this hour.
  await link(path, place).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
  });
  // A clock that is days ahead for some minutes must not cause the removal of all snapshots. So a new snapshot counts
  // as at most one hour later than the previous one.
  const before = kept.filter((of) => of < hour);
  const now = Math.min(hour, Math.max(...before) + 1);
  for (const of of before) {
    if (now - of > hoursKept) await rm(join(folder, `hourly-${of}.history`), { force: true });
  }
}
