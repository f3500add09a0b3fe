import { type FileHandle, mkdir, open, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import type { Scanner } from '../native/scanner.ts';

/**
 * Stores the scans since the last snapshot on disk after each scan. If the process is killed, it loses only the last
 * one or two scans. The file is not synced, so after a power failure only the last snapshot remains.
 */
export interface Journal {
  /** Appends the scans since the last call. Resolves after the write has succeeded or failed; callers need not wait. */
  write(): Promise<void>;
  /** Called when a snapshot is on disk: removes the records that it contains. */
  behind(): Promise<void>;
  /** Stops writing. `whole`: the last snapshot contains all scans. */
  stop(whole: boolean): Promise<void>;
}

export interface JournalOptions {
  readonly scanner: Pick<Scanner, 'takeJournal'>;
  readonly folder: string;
  readonly log: (message: string) => void;
  /** Limit for each of the two files; default 64 MiB. For tests. */
  readonly maxBytes?: number;
}

const current = 'current.journal';
/** Records from before the snapshot that is being written. They are older than `current`. */
const former = 'former.journal';
/** In the order in which they must be read. */
export const journalFiles: readonly string[] = [former, current];
const usualMaxBytes = 64 * 1024 * 1024;
/** Limit of the data that waits for a slow disk. */
const maxWaitingBytes = 16 * 1024 * 1024;

interface Chunk {
  readonly bytes: Buffer;
  /** Whether it can be read without earlier records. */
  readonly stretch: boolean;
}

export function startJournal({ scanner, folder, log, maxBytes = usualMaxBytes }: JournalOptions): Journal {
  const path = join(folder, current);
  let file: FileHandle | null = null;
  let size = 0;
  let waiting: Chunk[] = [];
  /** Some records are missing, so later ones are useless until the next stretch. */
  let broken = false;
  let said = false;
  let stopped = false;
  const inTurn = pLimit(1);
  let lastWork: Promise<void> = Promise.resolve();
  let draining = false;

  const breakOff = (message: string): void => {
    if (!said) log(message);
    said = true;
    broken = true;
  };

  const close = async (): Promise<void> => {
    const open = file;
    file = null;
    await open?.close();
  };

  /** Only one older file is kept. If snapshots fail, it grows up to its limit. */
  const beginFile = async (): Promise<void> => {
    const taken = await stat(join(folder, former)).catch(() => null);
    if (taken !== null) return;
    await close();
    await rename(path, join(folder, former)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
  };

  const append = async ({ bytes, stretch }: Chunk): Promise<void> => {
    if (broken && !stretch) return;
    if (stretch) await beginFile();
    if (file === null) {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      file = await open(path, 'a', 0o600);
      ({ size } = await file.stat());
    }
    if (size + bytes.length > maxBytes) {
      breakOff(`${path} has ${size} bytes, of ${maxBytes} that are allowed: it ends until the next snapshot`);
      return;
    }
    broken = false;
    try {
      await file.appendFile(bytes);
      size += bytes.length;
      said = false;
    } catch (error) {
      // An incomplete record would make all later ones unreadable.
      await file.truncate(size).catch(() => {});
      throw error;
    }
  };

  const drain = async (): Promise<void> => {
    for (let chunk = waiting.shift(); chunk !== undefined; chunk = waiting.shift()) {
      try {
        await append(chunk);
      } catch (error) {
        breakOff(`${path} cannot be written: ${(error as Error).message}`);
      }
    }
    draining = false;
  };

  const afterAll = (work: () => Promise<void>): Promise<void> => {
    lastWork = inTurn(work).catch((error: Error) => log(`${path}: ${error.message}`));
    return lastWork;
  };

  // The scanner starts recording with the first call.
  scanner.takeJournal();

  return {
    write() {
      if (stopped) return lastWork;
      const { bytes, stretchAt } = scanner.takeJournal();
      const at = stretchAt ?? bytes.length;
      for (const chunk of [
        { bytes: bytes.subarray(0, at), stretch: false },
        { bytes: bytes.subarray(at), stretch: true },
      ]) {
        if (chunk.bytes.length > 0) waiting.push(chunk);
      }
      if (waiting.reduce((sum, chunk) => sum + chunk.bytes.length, 0) > maxWaitingBytes) {
        waiting = [];
        breakOff(`${path}: the disk is too slow, so later scans are not stored until the next snapshot`);
      }
      if (draining || waiting.length === 0) return lastWork;
      draining = true;
      return afterAll(drain);
    },
    behind: () => afterAll(() => rm(join(folder, former), { force: true })),
    async stop(whole) {
      if (stopped) return;
      stopped = true;
      await afterAll(close);
      if (!whole) return;
      for (const name of journalFiles) await afterAll(() => rm(join(folder, name), { force: true }));
    },
  };
}
