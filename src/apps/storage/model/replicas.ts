import type { Replica } from '../../model/host-facts.ts';
import type { Snapshot } from './keeper-api.ts';

export function replicasOf(snapshots: readonly Pick<Snapshot, 'id' | 'volume' | 'holds'>[]): readonly Replica[] {
  return snapshots.flatMap(({ id: snapshot, volume, holds: owners }) =>
    owners.flatMap((owner) => {
      const at = /^copy (\d+)$/.exec(owner)?.[1];
      return at === undefined || volume === null ? [] : [{ snapshot, ...volume, at: Number(at) }];
    }),
  );
}
