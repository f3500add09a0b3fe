// The rules that notice the use of an instance with `sleep-after`, and hold connections while it sleeps.
import type { Lease } from '../doors/lease.ts';
import { destination, fromInitiator, translated, waitChain } from '../doors/rules.ts';
import type { Chain } from '../netlink/nft-table.ts';
import type { QueueWay, Rule } from '../netlink/nft-terms.ts';

/** The tree reads it every second. */
export const usedSet = { name: 'used', size: 65_536, timeoutMs: 60_000 } as const;

export function sleeperAddresses(leases: readonly Lease[]): readonly string[] {
  return leases.flatMap(({ address, wish }) => (wish.door?.sleepAfterMs === undefined ? [] : address));
}

/** Checks and scrapes go straight to the address of a container, so they are not translated. */
export function countUse(sleepers: readonly string[]): readonly Rule[] {
  if (sleepers.length === 0) return [];
  return [[destination('@sleepers'), translated, fromInitiator, { kind: 'count-destination', set: usedSet.name }]];
}

/** The first packet of a connection waits there before it is translated, and passes the rules again afterwards. */
export function waitChains(leases: readonly Lease[]): readonly Chain[] {
  const ways = new Map<number, QueueWay>(leases.flatMap(({ hold }) => (hold ? [[hold.queue, hold.way]] : [])));
  return [...ways].map(([number, way]) => ({ name: waitChain(number), rules: [[{ kind: 'queue', number, way }]] }));
}
