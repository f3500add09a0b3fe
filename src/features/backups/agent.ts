import { rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { drillOf } from '../../apps/model/drill.ts';
import type { StopRequest } from '../../apps/model/volume-state.ts';
import { routerPath } from '../../apps/router/layout.ts';
import { keyFileOf } from '../../apps/setup/keys.ts';
import { withBorrowedImage } from '../../apps/storage/borrowed-image.ts';
import type { StorageContext } from '../../apps/storage/context.ts';
import { repeater } from '../../base/repeater.ts';
import type { Route } from '../../http/route.ts';
import { Comparisons } from './agent/comparison.ts';
import { confirmation } from './agent/confirmation.ts';
import { backupRoutes, backupsView } from './agent/routes.ts';
import { runNext } from './agent/runner.ts';
import type { BackupContext } from './context.ts';
import { LogSavers } from './log/savers.ts';
import type { BackupsView } from './model/api.ts';
import { Stops } from './stops.ts';

/** What backups need beside the context of storage. */
export type BackupSources = Pick<BackupContext, 'records' | 'trial'>;

export interface Backups {
  readonly stopRequest: () => StopRequest | undefined;
  readonly isDrill: () => boolean;
  /** The same on all nodes. */
  readonly status: () => BackupsView;
  readonly routes: readonly Route[];
  /** Null unless this node leads, so that one node reports the problems. */
  readonly view: () => BackupsView | null;
}

/** Starts the backups to a restic repository. Nothing runs until one is configured. */
export function startBackups(storage: StorageContext & BackupSources): Backups {
  const { records, cluster, http, verwalter, keeper, sync, images, settings, state, onChange, stops, warn } = storage;
  const { configDir, syncDir, storageDir, lithosMaster } = storage;
  const stopped = new AbortController();
  const backupStops = new Stops({ state, signal: stopped.signal, onChange });
  const comparisons = new Comparisons();
  const context: BackupContext = {
    ...{ records, http, peers: cluster, settings, state, keeper, signal: stopped.signal, log: warn },
    lacksSchedule: () => verwalter.schedule() === null && verwalter.status().phase !== 'leading',
    isConfirmed: confirmation(() => ({
      isCurrent: verwalter.status().scheduleStatus === 'ok',
      hasLeader: cluster.leadership().role !== 'none',
      nowMs: performance.now(),
    })),
    sync: () => sync.summary,
    withImage: (path, use) => withBorrowedImage({ images, sync, signal: stopped.signal }, path, use),
    stops: backupStops,
    trial: storage.trial,
    announceCopy: storage.announceCopy,
    secretsKeyFile: keyFileOf(configDir, 'secrets'),
    folders() {
      const current = settings();
      const certificates = current === null ? [] : [routerPath(current, 'certificates')];
      return [configDir, syncDir, storageDir, dirname(lithosMaster), ...certificates].map((path) => resolve(path));
    },
  };
  // An agent that was killed may have left files with credentials.
  const folder = settings()?.state;
  if (folder !== undefined) rmSync(join(folder, 'backups', 'tmp'), { recursive: true, force: true });
  const loop = repeater(
    async () => (storage.dryRun ? null : runNext(context, comparisons)),
    (problem) => warn(`backups: ${problem}`),
  );
  const savers = new LogSavers(context);
  const logLoop = repeater(
    async () => (storage.dryRun ? null : savers.look()),
    (problem) => warn(`backups: ${problem}`),
  );
  loop.wake();
  logLoop.wake();
  stops.push(
    loop.stop,
    logLoop.stop,
    records.onChange(logLoop.wake),
    () => stopped.abort(),
    records.onChange(loop.wake),
    verwalter.onChange(() => queueMicrotask(() => backupStops.follow())),
  );
  return {
    stopRequest: () => backupStops.request,
    isDrill: () => drillOf(records) !== undefined,
    status: () => backupsView(context, Date.now()),
    routes: backupRoutes(context),
    view: () => (cluster.leadership().role === 'leader' ? backupsView(context, Date.now()) : null),
  };
}
