// The lines of this host that one drain has not got yet.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { appOfSandbox, sandboxOf } from '../../../apps/model/names.ts';
import { type LogChanges, logChanges } from '../../../apps/router/log-changes.ts';
import { errorText } from '../../../base/error-text.ts';
import { groupBy } from '../../../base/group-by.ts';
import type { Selection } from '../api.ts';
import { type Entry, entriesOf, isSelected, type Log } from './entry.ts';
import { type Limit, lookAt, waitingLines } from './files.ts';
import { type Advance, advanced, compareFiles, doubted, type FilePosition, type Moment } from './position.ts';

export interface LogFolders {
  /** `stdio-log-dir`, which has a folder for each sandbox. */
  readonly output: string;
  readonly requests: string;
}

export interface LogPosition extends Log {
  readonly files: readonly FilePosition[];
}

export interface Batch {
  readonly entries: readonly Entry[];
  /** The limit has ended it. */
  readonly isFull: boolean;
  /** Of a log that cannot be read. */
  readonly error: string | null;
  /** Moves the position behind its lines. */
  finish(): void;
  /** Notes that its lines may have arrived. */
  doubt(): void;
}

export interface Look {
  readonly hasChanged: boolean;
  /** A file has appeared or is gone. */
  readonly hasOtherFiles: boolean;
  readonly lostLines: number;
  readonly gaps: number;
  /** Of a log that cannot be read. */
  readonly error: string | null;
}

export interface Backlog {
  /** Finds new lines and deleted files. Of a log that it meets for the first time, it skips the lines before `startOf`. */
  look(moment: Moment, startOf?: (log: Log) => number | null): Look;
  next(limit: Limit, nowMs: number): Batch;
  waiting(): number;
  positions(): readonly LogPosition[];
  close(): void;
}

const filePattern = /^(?<name>[\w-]+(?:\.\d+)?)\.log(?:\.(?<number>\d+))?$/;

export function openBacklog(folders: LogFolders, selection: Selection, stored: readonly LogPosition[]): Backlog {
  const folderOf = ({ app, container }: Log): string =>
    container === null ? folders.requests : join(folders.output, sandboxOf(app));
  const pathOf = (log: Log): string => join(folderOf(log), `${log.container ?? log.app}.log`);
  /** By path. A log goes to the end when it has had its turn, so that a busy one cannot displace the others. */
  const logs = new Map(stored.filter((log) => isSelected(selection, log)).map((log) => [pathOf(log), log]));
  /** By folder. They spare the logs of idle apps any work. */
  const watches = new Map<string, LogChanges>();
  /** The folders that need another look even without a change. */
  let unsettled = new Set<string>();

  /** With the app whose output they have. */
  function watchedFolders(): ReadonlyMap<string, string | null> {
    const present = namesIn(folders.output).flatMap((name) => (name.includes('.') ? [] : (appOfSandbox(name) ?? [])));
    const apps = new Set([...present, ...[...logs.values()].flatMap((log) => (log.container === null ? [] : log.app))]);
    const chosen = [...apps].filter((app) => selection.apps?.includes(app) ?? true);
    return new Map([
      ...chosen.map((app) => [join(folders.output, sandboxOf(app)), app] as const),
      ...(selection.requests ? [[folders.requests, null] as const] : []),
    ]);
  }

  /** The logs of a folder that may have changed, with the numbers of their files. */
  function dueLogs(folder: string, app: string | null, isUnsettled: boolean): readonly (readonly [Log, number[]])[] {
    const watch = watches.get(folder) ?? logChanges(folder);
    watches.set(folder, watch);
    const taken = watch.take();
    const changed = isUnsettled ? null : taken;
    if (changed?.size === 0) return [];
    const files = namesIn(folder).flatMap((file) => {
      const { name, number = 0 } = filePattern.exec(file)?.groups ?? {};
      return name === undefined ? [] : { name, number: Number(number) };
    });
    const byName = groupBy(files, ({ name }) => name);
    const known = [...logs.values()].filter((log) => (log.container === null ? null : log.app) === app);
    return [...new Set([...byName.keys(), ...known.map((log) => log.container ?? log.app)])]
      .filter((name) => changed?.has(name.split('.')[0] ?? '') ?? true)
      .map((name) => {
        const log = app === null ? { app: name, container: null } : { app, container: name };
        return [log, (byName.get(name) ?? []).map(({ number }) => number)] as const;
      })
      .filter(([log]) => isSelected(selection, log));
  }

  function look(moment: Moment, startOf?: (log: Log) => number | null): Look {
    const result = { hasChanged: false, hasOtherFiles: false, lostLines: 0, gaps: 0, error: null as string | null };
    const again = new Set<string>();
    const guarded = (folder: string, work: () => void): void => {
      try {
        work();
      } catch (error) {
        result.error = unreadable(error);
        again.add(folder);
      }
    };
    const update = (log: Log, numbers: readonly number[]): void => {
      const [path, startMs] = [pathOf(log), startOf?.(log) ?? null];
      const known = logs.get(path)?.files ?? [];
      const isOld = startMs === null ? null : (line: string) => (entriesOf(log, [line], 0)[0]?.timeMs ?? 0) < startMs;
      const { files, lostLines, hasGap } = compareFiles(known, lookAt(path, numbers, known, isOld), moment);
      if (files.length === 0) logs.delete(path);
      else logs.set(path, { ...log, files });
      if (files.some(({ isMissing }) => isMissing)) again.add(folderOf(log));
      result.hasChanged ||= JSON.stringify(files) !== JSON.stringify(known);
      result.hasOtherFiles ||= idsOf(files) !== idsOf(known);
      result.lostLines += lostLines;
      result.gaps += Number(hasGap);
    };
    guarded(folders.output, () => {
      const watched = watchedFolders();
      for (const [folder, watch] of watches) {
        if (watched.has(folder)) continue;
        watch.close();
        watches.delete(folder);
      }
      for (const [folder, app] of watched) {
        guarded(folder, () => {
          for (const [log, numbers] of dueLogs(folder, app, unsettled.has(folder)))
            guarded(folder, () => update(log, numbers));
        });
      }
    });
    unsettled = again;
    return result;
  }

  function next(limit: Limit, nowMs: number): Batch {
    const parts: (readonly Entry[])[] = [];
    const advances: (readonly [path: string, Advance])[] = [];
    const left = { ...limit };
    let error: string | null = null;
    const isFull = (): boolean => left.bytes <= 0 || left.lines <= 0;
    for (const [path, log] of logs) {
      for (const file of log.files) {
        if (isFull() || file.isMissing || file.done >= file.end) continue;
        let read: ReturnType<typeof waitingLines> = null;
        try {
          read = waitingLines(path, file, left);
        } catch (failure) {
          error = unreadable(failure);
        }
        if (read === null) {
          unsettled.add(folderOf(log));
          break;
        }
        parts.push(entriesOf(log, read.lines, nowMs));
        advances.push([path, read.advance]);
        left.bytes -= read.advance.bytes;
        left.lines -= read.lines.length;
        // The lines of a newer file must not overtake the rest of this one.
        if (file.done + read.advance.bytes < file.end) left.bytes = 0;
      }
    }
    const apply = (change: typeof advanced): void => {
      for (const [path, advance] of advances) {
        const log = logs.get(path);
        if (log === undefined) continue;
        logs.delete(path);
        logs.set(path, {
          ...log,
          files: log.files.map((file) => (file.id === advance.id ? change(file, advance) : file)),
        });
      }
    };
    return {
      entries: parts.flat(),
      isFull: isFull(),
      error,
      finish: () => apply(advanced),
      doubt: () => apply(doubted),
    };
  }

  return {
    look,
    next,
    waiting: () => [...logs.values()].flatMap(({ files }) => files).reduce((sum, { waiting }) => sum + waiting, 0),
    positions: () => [...logs.values()],
    close() {
      for (const watch of watches.values()) watch.close();
    },
  };
}

/** Throws if the folder exists and cannot be read, because its files must not count as deleted then. */
function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

function idsOf(files: readonly FilePosition[]): string {
  return files.map(({ id }) => id).join();
}

function unreadable(error: unknown): string {
  return `a log cannot be read: ${errorText(error)}`;
}
