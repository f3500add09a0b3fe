interface Hosts {
  readonly nodes: readonly { readonly hostname: string; readonly liveness: string }[];
}

/** Whether the other living hosts are too few to elect a leader. */
export function losesMajority({ nodes }: Hosts, host: string): boolean {
  return 2 * nodes.filter(({ hostname, liveness }) => hostname !== host && liveness === 'alive').length <= nodes.length;
}

/** For the end of a drain, which advises a restart. */
export function majorityWarnings(hosts: Hosts, host: string): readonly string[] {
  if (hosts.nodes.length < 2 || !losesMajority(hosts, host)) return [];
  const away = hosts.nodes.flatMap(({ hostname, liveness }) =>
    liveness === 'alive' || hostname === host ? [] : hostname,
  );
  const fix = away.length === 0 ? '' : ` First bring back ${away.join(', ')}.`;
  return [
    `While ${host} is off, the others are no majority. By default, the cluster then has no leader, and programs with failover: auto stop, as does a PostgreSQL without its receiver.${fix}`,
  ];
}
