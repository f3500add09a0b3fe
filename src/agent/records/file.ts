import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { recordsFileName, unverifiedFileName } from '../../apps/model/records-files.ts';
import { replaceFile, writeDurably } from '../../base/replace-file.ts';
import { keptFilesIn, readStoredFile } from '../../formats/stored-file.ts';
import type { SharedRecord } from './merge.ts';
import { entriesOfText, keysInDoubt, sortOut, storedText, textOfEntries } from './stored.ts';

export interface RecordFiles {
  /** The verified records at the start. */
  readonly records: readonly SharedRecord[];
  /** Rejects with the system's error. Calls must not overlap. */
  write(records: readonly SharedRecord[]): Promise<void>;
  /** False if the start could not store the signatures of the current keys. */
  readonly wasStored: boolean;
  /** Keys of unverified records for which `current` has no later version. Empty once their file is deleted. */
  unverified(current: ReadonlyMap<string, SharedRecord>): readonly string[];
  /** Whether a damaged file may hold further records. */
  hasDamaged(): boolean;
}

/**
 * Reads the records of STORAGE, and stores them with the signatures of the current keys before it returns. The next
 * start may already lack the key that has verified them now.
 */
export function openRecordFiles(folder: string, keys: readonly Uint8Array[], log: (line: string) => void): RecordFiles {
  const [file, unverifiedFile] = [join(folder, recordsFileName), join(folder, unverifiedFileName)];
  const read = (path: string) =>
    readStoredFile(path, (bytes) => ({ text: `${bytes}`, entries: entriesOfText(`${bytes}`) }), log);
  const [own, waiting] = [read(file), read(unverifiedFile)];
  const kept = keptFilesIn(folder)
    .filter(({ original }) => original === file || original === unverifiedFile)
    .map(({ path }) => ({ path, entries: repairedEntries(path) }));
  const { records, unverified } = sortOut(
    keys,
    [waiting, ...kept, own].flatMap((source) => source?.entries ?? []),
  );

  const put = (path: string, text: string, before: string | undefined): void => {
    if (text !== before) replaceFile(path, text, { mode: 0o600, durable: true });
  };
  const textOf = (list: readonly SharedRecord[]): string => storedText(keys, list, isSorted ? [] : unverified);
  let isSorted = false;
  try {
    // Entries move in both directions, so one file holds all of them first. A crash then loses none.
    if (unverified.length > 0 || waiting !== null) {
      const apart = textOfEntries(unverified);
      if (apart !== waiting?.text) {
        put(file, textOf(records), own?.text);
        if (unverified.length > 0) put(unverifiedFile, apart, undefined);
        else rmSync(unverifiedFile);
      }
    }
    isSorted = true;
    if (records.length > 0 || own !== null || unverified.length > 0) put(file, textOf(records), textIfThere(file));
    for (const { path, entries } of kept) if (entries !== null) rmSync(path);
  } catch (error) {
    isSorted = false;
    log(`${file} cannot be written: ${(error as Error).message}`);
  }

  return {
    records,
    wasStored: isSorted,
    write: (list) => writeDurably(file, textOf(list), 0o600),
    unverified: (current) =>
      unverified.length === 0 || (isSorted && !existsSync(unverifiedFile)) ? [] : keysInDoubt(unverified, current),
    hasDamaged: () => kept.some(({ path }) => existsSync(path)),
  };
}

function textIfThere(path: string): string | undefined {
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
}

/** A file that was moved aside may be readable now, after a repair or an upgrade. Null: it is not. */
function repairedEntries(path: string): readonly unknown[] | null {
  try {
    return entriesOfText(readFileSync(path, 'utf8'));
  } catch {
    return null;
  }
}
