import type { Cluster } from '../../cluster/shell.ts';
import type { Stops } from '../daemon.ts';
import { openRecords, type RecordStore, type RecordStoreOptions } from '../records/store.ts';
import { followRemovals } from '../removal/follow.ts';

export interface RecordsPart extends Pick<RecordStoreOptions, 'storageDir' | 'keys' | 'http'> {
  /** Null if the agent is not in a cluster. */
  readonly cluster: Cluster | null;
}

/** Opens the agent's shared records and watches them for node removals. */
export function startRecords({ cluster, ...options }: RecordsPart, { stops, warn }: Stops): RecordStore {
  const peers = cluster ?? { members: () => [], onChange: () => () => {} };
  const needed = (): number => cluster?.electionView().needed ?? 1;
  const records = openRecords({ ...options, peers, needed, nowMs: Date.now, random: Math.random, log: warn });
  stops.push(() => records.stop());
  if (cluster !== null) followRemovals({ records, cluster, nowMs: () => performance.now(), warn });
  return records;
}
