import { readFileSync } from 'node:fs';
import { parseJson } from '../../base/json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { formats } from '../../formats/table.ts';
import { parseFailing } from '../supervise/failing.ts';
import { type Counts, noCounts, type Remembered, type State } from '../supervise/state.ts';
import { parseEnd } from './status.ts';

/** State that survives restarts of the tree: start counts and last exits. */
export interface Journal {
  /** Number of previous starts of the tree. */
  readonly treeStarts: number;
  readonly counts: ReadonlyMap<string, Counts>;
  readonly instances: ReadonlyMap<string, Remembered>;
}

export const emptyJournal: Journal = { treeStarts: 0, counts: new Map(), instances: new Map() };

const version = formats['tree-journal'].number;

export function encodeJournal(state: State, treeStarts: number): string {
  const instances = [...state.instances.values()].map(
    ({ name, restarts, lastStartMs, gapMs, lastEnd, failing }) =>
      [name, { restarts, lastStartMs, gapMs, lastEnd, failing }] as const,
  );
  return `${JSON.stringify({
    version,
    treeStarts,
    counts: Object.fromEntries(state.counts),
    instances: Object.fromEntries(instances),
  })}\n`;
}

/** Returns null for a damaged journal. The tree then starts without history. */
export function parseJournal(text: string): Journal | null {
  let value: unknown;
  try {
    value = parseJson(text);
  } catch {
    return null;
  }
  if (!isRecord(value) || value.version !== version || !isRecord(value.counts) || !isRecord(value.instances))
    return null;
  return {
    treeStarts: natural(value.treeStarts),
    counts: new Map(
      Object.entries(value.counts).flatMap(([key, counts]) => (isRecord(counts) ? [[key, countsOf(counts)]] : [])),
    ),
    instances: new Map(
      Object.entries(value.instances).flatMap(([name, each]) => (isRecord(each) ? [[name, rememberedOf(each)]] : [])),
    ),
  };
}

type Fields = Readonly<Record<string, unknown>>;

function isRecord(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}
function natural(value: unknown): number {
  return Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : 0;
}
function naturalOrNull(value: unknown): number | null {
  return value === null || value === undefined ? null : natural(value);
}

function countsOf(fields: Fields): Counts {
  return {
    ...noCounts,
    started: natural(fields.started),
    deaths: natural(fields.deaths),
    failures: natural(fields.failures),
    oomKills: natural(fields.oomKills),
  };
}

function rememberedOf(fields: Fields): Remembered {
  return {
    restarts: natural(fields.restarts),
    lastStartMs: naturalOrNull(fields.lastStartMs),
    gapMs: naturalOrNull(fields.gapMs),
    lastEnd: parseEnd(fields.lastEnd),
    failing: parseFailing(fields.failing),
  };
}

export function readJournal(path: string): Journal {
  try {
    return parseJournal(readFileSync(path, 'utf8')) ?? emptyJournal;
  } catch {
    return emptyJournal;
  }
}

/** Replaces the file atomically. */
export function writeJournal(path: string, text: string): void {
  replaceFile(path, text, { mode: 0o644, durable: false });
}
