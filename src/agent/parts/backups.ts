import { rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { withBorrowedImage } from '../../apps/host/borrowed-image.ts';
import { appsStateOf } from '../../apps/model/state.ts';
import { routerPath } from '../../apps/router/layout.ts';
import { keyFileOf } from '../../apps/setup/keys.ts';
import type { BackupsView } from '../../apps/volumes/backup/api.ts';
import type { BackupContext } from '../../apps/volumes/backup/context.ts';
import { backupRoutes, backupsView } from '../../apps/volumes/backup/routes.ts';
import { runNext } from '../../apps/volumes/backup/runner.ts';
import { repeater } from '../../base/repeater.ts';
import type { Route } from '../../http/route.ts';
import type { Sync } from '../../sync/shell.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import { keeperOf } from '../apps/keeper.ts';
import type { Apps } from '../apps/start.ts';
import type { Stops } from '../daemon.ts';
import type { AgentNode } from './node.ts';

export interface Backups {
  readonly routes: readonly Route[];
  /** Null unless this node leads, so that one node reports the problems. */
  facts(): BackupsView | null;
}

/** Starts the backups to a restic repository. Nothing runs until one is configured. */
export function startBackups(
  { options, records, cluster, http, tree }: AgentNode,
  { verwalter, sync, apps }: { readonly verwalter: Verwalter; readonly sync: Sync; readonly apps: Apps },
  { stops, warn }: Stops,
): Backups {
  const stopped = new AbortController();
  const { configDir, syncDir, storageDir, lithosMaster } = options;
  const context: BackupContext = {
    ...{ records, http, peers: cluster, settings: apps.settings, signal: stopped.signal, log: warn },
    state: () => appsStateOf(verwalter.schedule()?.data),
    sync: () => sync.summary,
    withImage: (path, use) => withBorrowedImage({ images: apps.images, sync, signal: stopped.signal }, path, use),
    keeper: keeperOf(lithosMaster),
    tree: tree.client,
    secretsKeyFile: keyFileOf(configDir, 'secrets'),
    folders() {
      const settings = apps.settings();
      const certificates = settings === null ? [] : [routerPath(settings, 'certificates')];
      return [configDir, syncDir, storageDir, dirname(lithosMaster), ...certificates].map((path) => resolve(path));
    },
  };
  // An agent that was killed may have left files with credentials.
  const state = apps.settings()?.state;
  if (state !== undefined) rmSync(join(state, 'backups', 'tmp'), { recursive: true, force: true });
  const loop = repeater(
    async () => (options.dryRun ? null : runNext(context)),
    (problem) => warn(`backups: ${problem}`),
  );
  loop.wake();
  stops.push(loop.stop, () => stopped.abort(), records.onChange(loop.wake));
  return {
    routes: backupRoutes(context),
    facts: () => (cluster.leadership().role === 'leader' ? backupsView(context, Date.now()) : null),
  };
}
