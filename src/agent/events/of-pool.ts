// Snapshots that a nearly full pool has lost before their time.
import type { EarlyDeletion, KeeperList } from '../../apps/storage/model/keeper-api.ts';
import { type EventRecord, recordOf } from './record.ts';

export function earlyDeletionEvents(host: string, deletions: readonly EarlyDeletion[]): readonly EventRecord[] {
  return deletions.map(({ atMs, volume, cause, snapshots }) => {
    const [app = '', name = ''] = volume.split('/');
    const ids = snapshots.map(({ id }) => id);
    const what =
      ids.length === 1
        ? `A snapshot of the volume "${name}" was`
        : `${ids.length} snapshots of the volume "${name}" were`;
    return recordOf(['snapshots-deleted', host, volume, ids], {
      ...{ at: atMs, kind: 'snapshots-deleted', level: 'warning', app, host, changes: ids },
      text: `${what} deleted early, because ${cause} has nearly filled the pool`,
    });
  });
}

const dayMs = 86_400_000;

/** A pool that stays full shortens the log again and again, so a volume gets one event a day. */
export function shortenedLogEvents(host: string, volumes: KeeperList['volumes']): readonly EventRecord[] {
  return Object.entries(volumes).flatMap(([volume, { log }]) => {
    const [[app = '', name = ''], at] = [volume.split('/'), log?.shortenedAtMs];
    if (at === undefined) return [];
    return recordOf(['log-shortened', host, volume, Math.floor(at / dayMs)], {
      ...{ at, kind: 'log-shortened', level: 'warning', app, host },
      text: `The log of the volume "${name}" was shortened, because the pool is nearly full. Some times can no longer be restored`,
    });
  });
}
