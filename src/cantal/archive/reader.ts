// Reads the archive. Its files never change, so any thread can read them.
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { magicBytes, refuseNewerMagic } from '../../formats/magic.ts';
import { readStoredFile } from '../../formats/stored-file.ts';
import { NewerFormat } from '../../formats/table.ts';
import { filesIn, levels } from './files.ts';
import { decodeValues, type OpenSegment, openBytes, openSegment, type Segment } from './segment.ts';
import { nameOf, type SeriesName } from './series.ts';

export interface Selection {
  /** False if no series of this metric is accepted. */
  mayAccept(metric: string): boolean;
  /** The label `app` of all accepted series, if it is known. */
  readonly app: string | undefined;
  accepts(name: SeriesName, key: string): boolean;
}

export interface Span {
  /** The steps that end after `fromMs` and not after `toMs`. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Whether the step of days is fine enough. */
  readonly isCoarse: boolean;
}

export interface Archive {
  /** Oldest first, without overlaps. */
  read(selection: Selection, span: Span): Iterable<Segment>;
}

/** A damaged file is skipped, moved aside and logged. */
export function archiveIn(folder: string, log: (line: string) => void): Archive {
  return {
    *read(selection, { fromMs, toMs, isCoarse }) {
      const files = filesIn(folder);
      const chosen = { mayAccept: cached(selection.mayAccept), app: selection.app, accepts: acceptsKey(selection) };
      const hoursStartMs = isCoarse ? undefined : files.find(({ level }) => level === 'hour')?.startMs;
      let afterMs = fromMs;
      for (const { name, level, startMs, endMs } of files) {
        const untilMs = level === 'day' ? Math.min(toMs, hoursStartMs ?? toMs) : toMs;
        if (endMs <= afterMs || startMs + levels[level].stepMs > untilMs) continue;
        const segment = readFile(join(folder, name), log, (open) => partOf(open, chosen, afterMs, untilMs));
        if (segment === null || segment.times.length === 0) continue;
        afterMs = segment.times.at(-1) ?? afterMs;
        yield segment;
      }
    },
  };
}

/** Throws `NewerFormat`. The recorder would merge and delete such a file like its own. */
export function refuseNewerFiles(folder: string): void {
  for (const path of filesIn(folder).map(({ name }) => join(folder, name))) {
    let fd: number | null = null;
    try {
      fd = openSync(path, 'r');
      const start = Buffer.alloc(magicBytes);
      readSync(fd, start, 0, magicBytes, 0);
      refuseNewerMagic('archive', start);
    } catch (error) {
      // Whoever needs the content reports a file that cannot be read.
      if (error instanceof NewerFormat) throw error.at(path);
    } finally {
      if (fd !== null) closeSync(fd);
    }
  }
}

function acceptsKey(selection: Selection): (key: string) => boolean {
  return cached((key) => selection.accepts(nameOf(key), key));
}

function cached(test: (text: string) => boolean): (text: string) => boolean {
  const known = new Map<string, boolean>();
  return (text) => {
    const before = known.get(text);
    if (before !== undefined) return before;
    const result = test(text);
    known.set(detached(text), result);
    return result;
  };
}

/** A part of a string would keep its whole chunk in memory. */
export function detached(text: string): string {
  return Buffer.from(text).toString();
}

function partOf(
  { stepMs, times, chunks }: OpenSegment,
  { mayAccept, app, accepts }: Omit<Selection, 'accepts'> & { accepts(key: string): boolean },
  afterMs: number,
  untilMs: number,
): Segment {
  const from = times.findLastIndex((time) => time <= afterMs) + 1;
  const to = times.findLastIndex((time) => time <= untilMs) + 1;
  const columns = new Map<string, readonly number[]>();
  for (const { metrics, apps, lines } of from < to ? chunks : []) {
    if ((app !== undefined && !apps.includes(app)) || !metrics.some(mayAccept)) continue;
    for (const [key, values] of lines()) if (accepts(key)) columns.set(key, decodeValues(values).slice(from, to));
  }
  return { stepMs, times: times.slice(from, to), columns };
}

/** Returns null if the file is damaged, or if the recorder has just merged or deleted it. */
function readFile<T>(path: string, log: (line: string) => void, use: (segment: OpenSegment) => T): T | null {
  let fd: number | null = null;
  try {
    const file = openSync(path, 'r');
    fd = file;
    const read = (at: number, length: number): Buffer => {
      const bytes = Buffer.allocUnsafe(length);
      return bytes.subarray(0, readSync(file, bytes, 0, length, at));
    };
    return use(openSegment(fstatSync(file).size, read));
  } catch (error) {
    const { code, syscall, message } = error as NodeJS.ErrnoException;
    if (syscall === undefined)
      readStoredFile(path, (bytes) => openBytes(bytes).chunks.map(({ lines }) => lines().length), log);
    else if (code !== 'ENOENT') log(`${path} cannot be read: ${message}`);
    return null;
  } finally {
    if (fd !== null) closeSync(fd);
  }
}
