import type { NetworkKind } from '../../src/cluster/network-timing.ts';

/**
 * The `--network` of clusters whose test is not about timing. `wan` triples the heartbeats, the leader's lease and the time
 * after which a silent host counts as dead. So a busy machine causes no election. All released versions have it.
 */
export const patientNetwork: NetworkKind = 'wan';

/** Benchmarks measure the default. A single host cannot lose its quorum, and would only wait longer for its first election. */
export function networkFor(hosts: number): NetworkKind {
  return process.env.VITEST && hosts > 1 ? patientNetwork : 'lan';
}
