import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { groupBy } from '../../base/group-by.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { requestLogOf, routerPath } from './layout.ts';
import { logChanges } from './log-changes.ts';
import { LogTail } from './log-tail.ts';
import { countLines, RequestCounts, type Requests } from './request-counts.ts';
import { isRetired, retireLog } from './retired-logs.ts';
import type { Location } from './routing.ts';
import type { Answers } from './samples.ts';

export interface RequestLogs {
  /** Sets the apps and processes whose requests are counted. */
  follow(locations: readonly Pick<Location, 'app' | 'process'>[]): void;
  /** Reads the logs that have changed and renames the full ones. Returns true while nginx has to reopen them. */
  rotate(): boolean;
  /** Deletes the logs of apps that are not followed, or retires them if a log drain gets them. */
  removeOthers(hasDrain?: (app: string) => boolean): void;
  requests(app: string, process: string, fromMs: number, toMs: number, knownByMs?: number): Requests | null;
  /** Of the lines that have been read. Null: the process has no route. */
  takeAnswers(app: string, process: string): Answers | null;
  metrics(): readonly OwnMetric[];
}

interface AppLog {
  readonly tail: LogTail;
  readonly noteLines: (lines: string) => void;
  readonly byProcess: ReadonlyMap<string, RequestCounts>;
  /** Null after new lines. */
  metrics: readonly OwnMetric[] | null;
}

export const fullLogBytes = 16 * 1024 * 1024;

/** `noteLines` also gets all new lines. */
export function requestLogs(
  settings: Pick<HostSettings, 'state'>,
  noteLines: (app: string, lines: string) => void = () => {},
): RequestLogs {
  const apps = new Map<string, AppLog>();
  const changes = logChanges(routerPath(settings, 'log'));
  /** The apps whose logs may have lines that are not counted, or may need a rotation. */
  const due = new Set<string>();

  function dueLogs(): readonly (readonly [string, AppLog])[] {
    for (const app of changes.take() ?? apps.keys()) due.add(app);
    return [...due].flatMap((app) => {
      const log = apps.get(app);
      if (log === undefined) due.delete(app);
      return log === undefined ? [] : [[app, log] as const];
    });
  }

  return {
    follow(locations) {
      if (locations.length === 0) changes.close();
      const wanted = groupBy(locations, ({ app }) => app);
      for (const [app, { tail }] of apps) {
        if (wanted.has(app)) continue;
        tail.close();
        apps.delete(app);
      }
      for (const [app, own] of wanted) {
        const known = apps.get(app);
        apps.set(app, {
          tail: known?.tail ?? new LogTail(requestLogOf(settings, app)),
          noteLines: (lines) => noteLines(app, lines),
          byProcess: new Map(own.map(({ process }) => [process, known?.byProcess.get(process) ?? new RequestCounts()])),
          metrics: null,
        });
        if (known === undefined) due.add(app);
      }
    },
    rotate() {
      let mustReopen = false;
      for (const [app, log] of dueLogs()) {
        if (rotate(requestLogOf(settings, app), read(log))) mustReopen = true;
        else due.delete(app);
      }
      return mustReopen;
    },
    removeOthers(hasDrain) {
      const folder = routerPath(settings, 'log');
      const nowMs = Date.now();
      for (const name of readdirSync(folder)) {
        const [app = ''] = name.split('.');
        if (apps.has(app)) continue;
        if (!hasDrain?.(app)) rmSync(join(folder, name));
        else if (!isRetired(name)) retireLog(folder, name, nowMs);
      }
    },
    requests(app, process, fromMs, toMs, knownByMs) {
      const log = apps.get(app);
      if (log === undefined || !catchUp(log)) return null;
      return log.byProcess.get(process)?.between(fromMs, toMs, knownByMs) ?? null;
    },
    takeAnswers: (app, process) => apps.get(app)?.byProcess.get(process)?.takeAnswers() ?? null,
    metrics() {
      const unreadable = apps.size === 0 ? [] : dueLogs().flatMap(([, log]) => (catchUp(log) ? [] : log));
      const all: OwnMetric[] = [];
      for (const [app, log] of apps) {
        log.metrics ??= metricsOf(app, log);
        if (!unreadable.includes(log)) all.push(...log.metrics);
      }
      return all;
    },
  };
}

/** Returns whether nginx has to reopen the log. */
function rotate(path: string, size: number): boolean {
  if (size > 0 && size < fullLogBytes) return false;
  if (size > 0 && existsSync(path)) renameSync(path, `${path}.1`);
  return !existsSync(path) && (size > 0 || existsSync(`${path}.1`));
}

function read(log: AppLog): number {
  return log.tail.read((text) => {
    log.metrics = null;
    countLines(text, log.byProcess);
    log.noteLines(text);
  });
}

function catchUp(log: AppLog): boolean {
  try {
    read(log);
    return true;
  } catch {
    // rotate() meets the same error and reports it.
    return false;
  }
}

function metricsOf(app: string, { byProcess }: AppLog): readonly OwnMetric[] {
  return [...byProcess].flatMap(([process, { requests, errors, timeMs, details }]) => {
    const series = { group: 'http', kind: 'counter', labels: { app, process } } as const;
    return [
      { ...series, name: 'http.requests', value: requests },
      { ...series, name: 'http.errors', value: errors },
      { ...series, name: 'http.time', value: timeMs },
      ...details.metrics(series.labels),
    ];
  });
}
