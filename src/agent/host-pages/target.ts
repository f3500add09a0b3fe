import type { Cluster } from '../../cluster/shell.ts';

export type Hosts = Pick<Cluster, 'self' | 'members'>;

export type Target = { readonly addr: string } | { readonly status: number; readonly error: string };

/** Those who may read without a token may do so on this host only. */
const withoutToken: readonly string[] = ['loopback', 'anyone', 'cluster'];

/** Finds the member that has this host name or machine id. No other address is ever contacted. */
export function targetOf(hosts: Hosts, name: string, principal: string): Target {
  if (withoutToken.includes(principal)) return { status: 401, error: 'log in to see the pages of other hosts' };
  const named = [{ ...hosts.self, liveness: 'alive' }, ...hosts.members()].filter(
    ({ id, hostname }) => name === hostname || name === id,
  );
  if (named.length === 0) return { status: 404, error: `the cluster has no host ${name}` };
  // A reinstalled host has the name of its former self.
  const live = named.find(({ liveness }) => liveness !== 'dead');
  return live ?? { status: 502, error: `the host ${name} is lost` };
}
