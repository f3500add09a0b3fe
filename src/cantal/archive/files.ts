// The files of the archive, and which of them to merge and to delete. Minutes become hours, and hours become days.
import { readdirSync } from 'node:fs';
import { groupBy } from '../../base/group-by.ts';

export const minuteMs = 60_000;

/** The time that a file covers, and its step. */
export const levels = {
  day: { spanMs: 1_440 * minuteMs, stepMs: 10 * minuteMs },
  hour: { spanMs: 60 * minuteMs, stepMs: minuteMs },
  minute: { spanMs: minuteMs, stepMs: minuteMs },
} as const;
export type Level = keyof typeof levels;

export const keptDays = 30;
/** Files are counted and not dated, so that a wrong clock deletes nothing. */
const keptHours = 48;

/** It covers the time after `startMs` up to and including `endMs`. */
export interface ArchiveFile {
  readonly name: string;
  readonly level: Level;
  readonly startMs: number;
  readonly endMs: number;
}

/** The file of that level to which the time after `ms` belongs: `hour-20261227T1900Z.archive`. */
export function fileAfter(level: Level, ms: number): ArchiveFile {
  const { spanMs } = levels[level];
  const startMs = ms - (ms % spanMs);
  const time = new Date(startMs).toISOString().slice(0, 16).replace(/[-:]/g, '');
  return { name: `${level}-${time}Z.archive`, level, startMs, endMs: startMs + spanMs };
}

/** Oldest first, and a file before its parts. */
export function filesIn(folder: string): readonly ArchiveFile[] {
  return namesIn(folder)
    .flatMap((name) => {
      const [, level, ...time] = /^(day|hour|minute)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)Z\.archive$/.exec(name) ?? [];
      const [year = 0, month = 0, ...rest] = time.map(Number);
      const file = level === undefined ? null : fileAfter(level as Level, Date.UTC(year, month - 1, ...rest));
      return file?.name === name ? [file] : [];
    })
    .sort((a, b) => a.startMs - b.startMs || b.endMs - a.endMs);
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    // The recorder creates the folder, and reports it if that fails.
    return [];
  }
}

export interface Merge {
  readonly into: ArchiveFile;
  /** With `into` if it exists. Merging a part twice changes nothing, so an interrupted merge can be repeated. */
  readonly parts: readonly ArchiveFile[];
}

/** The files of that level whose time is over and whose parts are not merged yet. */
export function mergesOf(files: readonly ArchiveFile[], level: 'hour' | 'day', nowMs: number): readonly Merge[] {
  const parts = files.filter((file) => file.level === (level === 'hour' ? 'minute' : 'hour'));
  return [...groupBy(parts, ({ startMs }) => fileAfter(level, startMs).name).values()].flatMap((own) => {
    const into = fileAfter(level, own[0]?.startMs ?? 0);
    const known = files.filter(({ name }) => name === into.name);
    const isDone = level === 'day' && known.length > 0;
    return isDone || into.name === fileAfter(level, nowMs).name ? [] : [{ into, parts: [...known, ...own] }];
  });
}

export interface Surplus {
  readonly files: readonly ArchiveFile[];
  /** The limit of the size shortens the history. */
  readonly isShortened: boolean;
}

/** If the files are too large, the fine step of past days goes first, and then the oldest times. */
export function surplusOf(files: readonly (ArchiveFile & { readonly bytes: number })[], maxBytes: number): Surplus {
  const [days, hours] = [files.filter(({ level }) => level === 'day'), files.filter(({ level }) => level === 'hour')];
  const isInDay = ({ startMs }: ArchiveFile) => days.some((day) => day.startMs <= startMs && startMs < day.endMs);
  const surplus = new Set([...days.slice(0, -keptDays), ...hours.slice(0, -keptHours).filter(isInDay)]);
  let bytes = files.reduce((sum, file) => sum + (surplus.has(file) ? 0 : file.bytes), 0);
  let isShortened = false;
  const copies = hours.filter(isInDay);
  for (const file of [...copies, ...files]) {
    if (bytes <= maxBytes) break;
    if (surplus.has(file)) continue;
    surplus.add(file);
    bytes -= file.bytes;
    isShortened ||= !copies.includes(file);
  }
  return { files: [...surplus], isShortened };
}
