// The clusters that this computer knows, and the rules for changing that list.

import type { Overview } from '../../../agent/overview/api.ts';
import type { Parsed } from '../../../base/schema.ts';
import type { knownSchema } from './stored.ts';

export type Known = Parsed<typeof knownSchema>;
export type KnownCluster = Known['clusters'][number];

export const nothingKnown: Known = { current: null, clusters: [] };

export function named({ clusters }: Known, name: string | null): KnownCluster | undefined {
  return clusters.find((each) => each.name === name);
}

/**
 * Adds or replaces a cluster. A host belongs to one cluster, so the others lose it. Only the first cluster becomes the
 * current one: otherwise the projects that name no cluster would move to the new one.
 */
export function withCluster(known: Known, cluster: KnownCluster): Known {
  const others = known.clusters
    .filter(({ name }) => name !== cluster.name)
    .map((each) => ({ ...each, hosts: each.hosts.filter((host) => !cluster.hosts.includes(host)) }))
    .filter(({ hosts }) => hosts.length > 0);
  const clusters = [...others, cluster].sort((a, b) => a.name.localeCompare(b.name));
  const kept = clusters.some(({ name }) => name === known.current) ? known.current : null;
  return { current: others.length === 0 ? cluster.name : kept, clusters };
}

/** No other cluster takes the place of the current one. */
export function withoutCluster({ current, clusters }: Known, name: string): Known {
  return { current: current === name ? null : current, clusters: clusters.filter((each) => each.name !== name) };
}

export function renamed({ current, clusters }: Known, from: string, to: string): Known {
  return {
    current: current === from ? to : current,
    clusters: clusters.map((each) => (each.name === from ? { ...each, name: to } : each)),
  };
}

export interface Formed {
  /** The hosts that the setup has named. */
  readonly hosts: readonly string[];
  /** Those of them that were members before. */
  readonly former: readonly string[];
  readonly name: string | undefined;
}

/** The entry of the cluster that a setup has formed or extended, and the list without its former entry. */
export function afterSetup(known: Known, { hosts, former, name }: Formed): readonly [Known, KnownCluster] {
  const extended = known.clusters.find((each) => each.hosts.some((host) => former.includes(host)));
  const reinstalled = known.clusters.find((each) => each.hosts.every((host) => hosts.includes(host)));
  const before = extended ?? reinstalled;
  const isFree = name !== undefined && [undefined, before].includes(named(known, name));
  const cluster = {
    name: isFree ? name : (before?.name ?? freeName(known)),
    hosts: [...new Set([...hosts, ...(extended?.hosts ?? [])])],
    members: [],
    ...(extended?.allowsClearText && { allowsClearText: true as const }),
  };
  return [withCluster(before ? renamed(known, before.name, cluster.name) : known, cluster), cluster];
}

function freeName(known: Known): string {
  let name = 'default';
  for (let number = 2; named(known, name) !== undefined; number++) name = `cluster-${number}`;
  return name;
}

export type View = Pick<Overview, 'self' | 'leaderId'> & { readonly nodes: readonly { readonly id: string }[] };

/**
 * `member`: it answers for the cluster. `doubtful`: it does only if no other host can, because it has no leader or is alone.
 * That is how the only survivor of an outage looks. `stranger`: it belongs to another cluster now.
 */
export type Membership = 'member' | 'doubtful' | 'stranger';

export function membershipOf({ members }: KnownCluster, { self, nodes, leaderId }: View): Membership {
  const before = members.filter((id) => id !== self);
  const now = nodes.map(({ id }) => id).filter((id) => id !== self);
  if (before.length === 0 || now.some((id) => before.includes(id))) return leaderId === null ? 'doubtful' : 'member';
  return now.length === 0 && members.includes(self) ? 'doubtful' : 'stranger';
}

/** `host` has answered as a member. */
export function afterContact(cluster: KnownCluster, host: string, { nodes }: View): KnownCluster {
  return { ...cluster, hosts: [...new Set([host, ...cluster.hosts])], members: nodes.map(({ id }) => id).sort() };
}
