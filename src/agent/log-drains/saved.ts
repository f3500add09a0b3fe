// The file in which a host keeps the position and the counts of one drain.
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { entriesOf } from '../../base/folder-entries.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { keptFilesIn, readStoredFile, storedList, textToStore } from '../../formats/stored-file.ts';
import type { Loss, Selection } from './api.ts';
import type { LogPosition } from './reading/backlog.ts';

export interface Saved {
  /** Of the drain. Another one may have had its name. */
  readonly addedAt: number;
  /** When it was stored. */
  readonly atMs: number;
  /** The logs in which the drain has found its beginning. */
  readonly selection: Selection;
  readonly sent: number;
  readonly loss: Loss | null;
  readonly logs: readonly LogPosition[];
}

/** Null: the drain begins anew at its `selectedAt`. */
export function readSaved(path: string, addedAt: number, report: (line: string) => void): Saved | null {
  const saved = readStoredFile(path, parse, report);
  return saved?.addedAt === addedAt ? saved : null;
}

/** Throws `NewerFormat`. The senders read their files only later, in a thread that cannot end the start of the agent. */
export function refuseNewerPositions(folder: string, report: (line: string) => void): void {
  const kept = new Set(keptFilesIn(folder).map(({ path }) => path));
  for (const path of entriesOf(folder).map(({ name }) => join(folder, name)))
    if (path.endsWith('.json') && !kept.has(path)) readStoredFile(path, parse, report);
}

function parse(bytes: Buffer): Saved {
  const saved = JSON.parse(bytes.toString()) as Saved;
  const logs = storedList('log-positions', saved, 'logs') as readonly LogPosition[];
  const counts = logs.flatMap(({ files }) =>
    files.flatMap(({ number, done, end, waiting }) => [number, done, end, waiting]),
  );
  const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
  if (![saved.sent, ...counts].every(isCount) || typeof saved.selection.requests !== 'boolean')
    throw new Error('it has an invalid position');
  return saved;
}

export function writeSaved(path: string, saved: Saved): void {
  mkdirSync(dirname(path), { recursive: true });
  replaceFile(path, textToStore('log-positions', { ...saved }), { mode: 0o640, durable: true });
}
