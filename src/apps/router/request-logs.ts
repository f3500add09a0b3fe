import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { groupBy } from '../../base/group-by.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { requestLogOf, routerPath } from './layout.ts';
import { LogTail } from './log-tail.ts';
import { countLines, RequestCounts, type Requests } from './request-counts.ts';
import type { Location } from './routing.ts';

export interface RequestLogs {
  /** Sets the apps and processes whose requests are counted. */
  follow(locations: readonly Pick<Location, 'app' | 'process'>[]): void;
  /** Reads all logs and renames the full ones. Returns true while nginx has to reopen them. */
  rotate(): boolean;
  /** Deletes the logs of apps that are not followed. */
  removeOthers(): void;
  requests(app: string, process: string, fromMs: number, toMs: number): Requests | null;
  metrics(): readonly OwnMetric[];
}

interface AppLog {
  readonly tail: LogTail;
  readonly byProcess: ReadonlyMap<string, RequestCounts>;
}

export const fullLogBytes = 16 * 1024 * 1024;

export function requestLogs(settings: Pick<HostSettings, 'state'>): RequestLogs {
  const apps = new Map<string, AppLog>();
  return {
    follow(locations) {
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
          byProcess: new Map(own.map(({ process }) => [process, known?.byProcess.get(process) ?? new RequestCounts()])),
        });
      }
    },
    rotate() {
      let mustReopen = false;
      for (const [app, log] of apps) {
        const size = read(log);
        if (size > 0 && size < fullLogBytes) continue;
        const path = requestLogOf(settings, app);
        if (size > 0 && existsSync(path)) renameSync(path, `${path}.1`);
        mustReopen ||= !existsSync(path) && (size > 0 || existsSync(`${path}.1`));
      }
      return mustReopen;
    },
    removeOthers() {
      const folder = routerPath(settings, 'log');
      for (const name of readdirSync(folder)) if (!apps.has(name.split('.')[0] ?? '')) rmSync(join(folder, name));
    },
    requests(app, process, fromMs, toMs) {
      const log = apps.get(app);
      if (log === undefined || !catchUp(log)) return null;
      return log.byProcess.get(process)?.between(fromMs, toMs) ?? null;
    },
    metrics: () => [...apps].flatMap(([app, log]) => (catchUp(log) ? metricsOf(app, log) : [])),
  };
}

function read({ tail, byProcess }: AppLog): number {
  return tail.read((text) => countLines(text, byProcess));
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
  return [...byProcess].flatMap(([process, { requests, errors, timeMs }]) => {
    const series = { group: 'http', kind: 'counter', labels: { app, process } } as const;
    return [
      { ...series, name: 'http.requests', value: requests },
      { ...series, name: 'http.errors', value: errors },
      { ...series, name: 'http.time', value: timeMs },
    ];
  });
}
