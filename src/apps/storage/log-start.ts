// The last step before a database gets its clients: the keeper begins to keep its log, and moves that out of the pool.
// It cannot come earlier, because initdb refuses a folder with a mount point, and does not log its own work.

import { isEntry } from '../../features/databases/engines.ts';
import { loggedVolumeOf } from '../../features/databases/logged.ts';
import type { ReleaseProcess } from '../model/release.ts';
import { type AppState, storageOf, volumesOf } from '../model/state.ts';
import type { VolumeState } from '../model/volume-state.ts';
import type { KeptVolume } from './model/keeper-api.ts';
import type { LogKeeper } from './model/log-api.ts';

/** A keeper that dies during each move must not keep the database from serving. */
const againMs = 10 * 60_000;

/** Whether a database serves without a kept log, because it has started before its release allowed one. */
export function awaitsLog(
  { app, volume, identity }: { readonly app: AppState; readonly volume: string; readonly identity: VolumeState },
  { live }: KeptVolume,
): boolean {
  const isCurrent = live?.obstacle === null && live.identity?.generation === identity.generation && !identity.lost;
  if (!isCurrent || live.log !== undefined || identity.claim) return false;
  return Object.values(app.instances).some((each) => each.ready && !each.kind && volumesOf(app, each).includes(volume));
}

export interface StartedDatabase {
  readonly app: AppState;
  readonly container: string;
  readonly process: Pick<ReleaseProcess, 'database' | 'volumes'> | undefined;
}

/** Returns whether the container was stopped. A failure only leaves the log where it is, and the keeper reports that. */
export type LogStart = (database: StartedDatabase, isAdmitted: boolean) => Promise<boolean>;

export function logStart(keeper: Pick<LogKeeper, 'keepLog' | 'moveLog'>): LogStart {
  const triedAtMs = new Map<string, number>();
  return async ({ app, container, process }, isAdmitted) => {
    const name = process ? loggedVolumeOf(process.database, process.volumes) : null;
    if (name === null) return false;
    const [volume, nowMs] = [`${app.name}/${name}`, performance.now()];
    if (storageOf(app, name)?.log) await keeper.keepLog(volume).catch(() => {});
    else if (!isEntry(process?.database)) return false;
    // The move restarts the database, so it waits for a start without clients.
    if (isAdmitted) return false;
    for (const [key, atMs] of triedAtMs) if (nowMs - atMs >= againMs) triedAtMs.delete(key);
    if (triedAtMs.has(container)) return false;
    triedAtMs.set(container, nowMs);
    const wasStopped = await keeper.moveLog(volume, { containers: [container] }).catch(() => null);
    if (wasStopped !== null) triedAtMs.delete(container);
    return wasStopped !== false;
  };
}
