// The file in which a host keeps the position and the counts of one drain.
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { entriesOf } from '../../base/folder-entries.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { keptFilesIn } from '../../formats/stored-file.ts';
import { positionsFile, type Saved } from './stored.ts';

/** Null: the drain begins anew at its `selectedAt`. */
export function readSaved(path: string, addedAt: number, report: (line: string) => void): Saved | null {
  const saved = positionsFile.read(path, report);
  return saved?.addedAt === addedAt ? saved : null;
}

/** Throws `NewerFormat`. The senders read their files only later, in a thread that cannot end the start of the agent. */
export function refuseNewerPositions(folder: string, report: (line: string) => void): void {
  const kept = new Set(keptFilesIn(folder).map(({ path }) => path));
  for (const path of entriesOf(folder).map(({ name }) => join(folder, name)))
    if (path.endsWith('.json') && !kept.has(path)) positionsFile.read(path, report);
}

export function writeSaved(path: string, saved: Saved): void {
  mkdirSync(dirname(path), { recursive: true });
  replaceFile(path, positionsFile.text(saved), { mode: 0o640, durable: true });
}
