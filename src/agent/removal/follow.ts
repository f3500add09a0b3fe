import { utcText } from '../../base/time-text.ts';
import type { Cluster } from '../../cluster/shell.ts';
import type { RecordStore } from '../records/store.ts';
import { removedRecords } from './records.ts';

const tellAgainMs = 10_000;

export interface RemovalFollowerOptions {
  readonly records: Pick<RecordStore, 'get' | 'all' | 'version' | 'exchange' | 'onChange'>;
  readonly cluster: Pick<Cluster, 'self' | 'forget' | 'addHost' | 'onOutdated'>;
  /** A monotonic clock. */
  readonly nowMs: () => number;
  readonly warn: (line: string) => void;
}

/** Applies the removals in the shared records to the membership, and sends them to nodes that lack them. */
export function followRemovals({ records, cluster, nowMs, warn }: RemovalFollowerOptions): void {
  let known = '';
  let wasRemoved = false;
  const toldMs = new Map<string, number>();

  const apply = (): void => {
    const removals = removedRecords.all(records);
    const ids = new Set(removals.keys());
    const version = Math.max(1, records.version(removedRecords.kind));
    const now = JSON.stringify([version, ...ids]);
    if (now === known || (known === '' && version === 1)) return;
    known = now;
    const [newest] = [...removals.values()].sort((a, b) => b.at - a.at);
    const remaining = newest?.remaining === undefined ? {} : { remaining: newest.remaining };
    cluster.forget({ ids, version, ...remaining });
    // This node may have been offline for so long that it knows only removed nodes.
    for (const addr of newest?.addresses ?? []) cluster.addHost(addr);
    const isRemoved = ids.has(cluster.self.id);
    if (isRemoved !== wasRemoved) {
      warn(isRemoved ? (removalOf(records, cluster) ?? '') : 'this host belongs to the cluster again');
    }
    wasRemoved = isRemoved;
  };
  records.onChange(apply);
  apply();

  cluster.onOutdated((addr) => {
    const now = nowMs();
    for (const [each, atMs] of toldMs) if (now - atMs >= tellAgainMs) toldMs.delete(each);
    if (toldMs.has(addr)) return;
    toldMs.set(addr, now);
    // An unreachable node gets the records later.
    records.exchange(addr).catch(() => {});
  });
}

/** Describes this node's removal. Returns null if it is still a member. */
export function removalOf(
  records: Pick<RecordStore, 'get'>,
  { self }: { readonly self: { readonly id: string; readonly hostname: string } },
): string | null {
  const record = removedRecords.get(records, self.id);
  if (record === null) return null;
  const when = record.at > 0 ? ` on ${utcText(record.at)}` : '';
  return (
    `this host was removed from the cluster${when}: it takes no part in elections, and gets no schedule. Its containers run on, but after a boot, those with volumes do not start. ` +
    `To take it back, run on another host: stellwerk hosts remove --undo ${self.hostname}`
  );
}
