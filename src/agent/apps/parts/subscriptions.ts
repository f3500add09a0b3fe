// Lets the parts follow the changes of the agent, and stops them with it.
import { affectedImages, imagesInUse } from '../../../apps/host/damaged-images.ts';
import { imageFacts } from '../../../apps/host/images.ts';
import { leaseMs } from '../../../apps/storage/replication/lease.ts';
import { onNews } from '../../../base/on-news.ts';
import type { Cluster } from '../../../cluster/shell.ts';
import type { Sync } from '../../../sync/shell.ts';
import type { Verwalter } from '../../../verwalter/verwalter.ts';
import { AppChanges } from '../app-changes.ts';
import { growHeapForUpdates, hurryRounds } from '../rounds.ts';
import type { AppsContext } from './context.ts';
import type { Parts } from './parts.ts';

export interface Following {
  readonly changes: AppChanges;
  /** The cluster has had no leader for longer than a lease lasts. */
  readonly lacksLeases: () => boolean;
}

/** Also starts the first pass. */
export function followChanges({ options, lifetime, settings, state, isRemoved }: AppsContext, parts: Parts): Following {
  const { verwalter, cluster: peers, sync, records, tree } = options;
  const { guard, router, ingress, host, witness, exchange, pathTests, loop } = parts;
  const usedImages = (): readonly string[] | null => {
    const current = state();
    return current && imagesInUse(current, peers.self.hostname);
  };
  const stopped = new AbortController();
  tree.watch(() => settings() && loop.wake(), stopped.signal);
  const wakeOnNews = onNews(() => groundsOfPass(verwalter, peers, sync), loop.wake);
  loop.wake();
  const changes = new AppChanges(state);
  let leaderlessSinceMs: number | null = null;
  const noteLeadership = (): void => {
    leaderlessSinceMs = peers.leadership().role === 'none' ? (leaderlessSinceMs ?? performance.now()) : null;
  };
  noteLeadership();
  lifetime.stops.push(
    () => router.stop(),
    ingress.stop,
    () => host.stop(),
    () => witness.stop(),
    () => exchange.stop(),
    loop.stop,
    pathTests.stop,
    () => stopped.abort(),
    ...[verwalter, peers, sync].map((source) => source.onChange(wakeOnNews)),
    sync.onChange(() => guard.follow(usedImages)),
    hurryRounds(verwalter, sync, peers.self.hostname),
    growHeapForUpdates(verwalter),
    verwalter.onChange(() => queueMicrotask(() => changes.check())),
    verwalter.onChange(noteLeadership),
    records.onChange(() => {
      witness.follow();
      if (isRemoved() || state()?.removed !== undefined) loop.wake();
    }),
    // A host may have been drained.
    records.onChange(() => state() && verwalter.hurry()),
  );
  return { changes, lacksLeases: () => leaderlessSinceMs !== null && performance.now() - leaderlessSinceMs > leaseMs };
}

/** What a pass reads from the other parts. They also report each round and each of its stamps as a change. */
function groundsOfPass(verwalter: Verwalter, peers: Cluster, sync: Sync): unknown {
  const { renderedHash, roles, scheduleStatus, phase } = verwalter.status();
  const members = peers.members().map(({ id, hostname, addr, liveness }) => [id, hostname, addr, liveness]);
  const scheduling = [
    verwalter.schedule()?.hash,
    renderedHash,
    roles,
    scheduleStatus,
    phase,
    verwalter.schedulerKind(),
  ];
  const leadership = { ...peers.leadership(), schedule: null };
  const images = [imageFacts(sync.summary), affectedImages(sync.summary)];
  return [scheduling, verwalter.metadata().machine, leadership, members, images];
}
