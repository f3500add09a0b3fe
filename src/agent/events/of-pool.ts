// Snapshots that a nearly full pool has lost before their time.
import type { EarlyDeletion } from '../../apps/storage/pool/api.ts';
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
