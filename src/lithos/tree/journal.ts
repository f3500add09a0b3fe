import { replaceFile } from '../../base/replace-file.ts';
import type { Counts, Remembered, State } from '../supervise/state.ts';
import { journalFile } from './stored.ts';

/** State that survives restarts of the tree: start counts and last exits. */
export interface Journal {
  /** Number of previous starts of the tree. */
  readonly treeStarts: number;
  readonly counts: ReadonlyMap<string, Counts>;
  readonly instances: ReadonlyMap<string, Remembered>;
}

export const emptyJournal: Journal = { treeStarts: 0, counts: new Map(), instances: new Map() };

export function encodeJournal(state: State, treeStarts: number): string {
  const instances = [...state.instances.values()].map(
    ({ name, restarts, lastStartMs, gapMs, lastEnd, failing }) =>
      [name, { restarts, lastStartMs, gapMs, lastEnd, failing }] as const,
  );
  return journalFile.text({
    treeStarts,
    counts: Object.fromEntries(state.counts),
    instances: Object.fromEntries(instances),
  });
}

/** A damaged journal is moved aside. The tree then starts without history. */
export function readJournal(path: string, warn: (line: string) => void): Journal {
  const stored = journalFile.read(path, warn);
  if (stored === null) return emptyJournal;
  return { treeStarts: stored.treeStarts, counts: intact(stored.counts), instances: intact(stored.instances) };
}

function intact<T>(entries: Readonly<Record<string, T | null>>): ReadonlyMap<string, T> {
  return new Map(Object.entries(entries).flatMap(([key, value]) => (value === null ? [] : [[key, value]])));
}

/** Replaces the file atomically. */
export function writeJournal(path: string, text: string): void {
  replaceFile(path, text, { mode: 0o644, durable: false });
}
