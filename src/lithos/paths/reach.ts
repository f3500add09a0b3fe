// Decides which other hosts the tree tests, and what the doors make of the results.
import type { DoorTable } from '../doors/api.ts';
import type { Lease } from '../doors/lease.ts';
import type { PathResult } from './api.ts';

/** The failed tests in a row, by the address of a host. */
export type Failures = ReadonlyMap<string, number>;

/** A round lasts as long as one test may take, so two failures end at most 7.5 s after a fault. */
export const reachRoundMs = 2_500;
const minFailures = 2;
/** Limits the work of an idle host in a large cluster. */
const maxRoutineTests = 8;

/** The hosts that have failed, and the next ones in turn. */
export function dueHosts(ways: readonly string[], failures: Failures, round: number): readonly string[] {
  const first = (round * maxRoutineTests) % Math.max(1, ways.length);
  const inTurn = [...ways.slice(first), ...ways.slice(0, first)].slice(0, maxRoutineTests);
  return [...new Set([...ways.filter((address) => failures.has(address)), ...inTurn])];
}

export function failuresAfter(before: Failures, address: string, result: PathResult): Failures {
  if (result === 'unclear') return before;
  const after = new Map(before);
  if (result === 'open') after.delete(address);
  else after.set(address, Math.min(minFailures, (before.get(address) ?? 0) + 1));
  return after;
}

/** These hosts count as unreachable until they pass a test. */
export function failedAlready(addresses: readonly string[]): Failures {
  return new Map(addresses.map((address) => [address, minFailures]));
}

export function unreachableOf(ways: readonly string[], failures: Failures): readonly string[] {
  return ways.filter((address) => (failures.get(address) ?? 0) >= minFailures);
}

/** What the tests of paths have found. */
export interface Broken {
  /** The addresses of the hosts whose doors do not answer. */
  readonly hosts: readonly string[];
  /** A firewall keeps the containers of this host from the router or from doors. */
  readonly isLocal: boolean;
}

export const nothingBroken: Broken = { hosts: [], isLocal: false };

interface Targets<T> {
  readonly local: readonly T[];
  readonly remote: readonly T[];
}

/** Omits the targets on broken paths, unless no other is left. A test can fail while the instances still answer. */
export function withoutBroken<T extends { readonly address: string }>(
  { local, remote }: Targets<T>,
  { hosts, isLocal }: Broken,
): Targets<T> {
  const reached = remote.filter(({ address }) => !hosts.includes(address));
  if (reached.length > 0) return { local: isLocal ? [] : local, remote: reached };
  return { local, remote: local.length > 0 ? [] : remote };
}

/**
 * Whether a load balancer should prefer other routers. The loss of one other host must not make all routers unready, so
 * a host that reaches any other one can serve. With a single other host, that loss looks the same as isolation.
 */
export function canServe(table: DoorTable | null, leases: readonly Lease[], { hosts }: Broken): boolean {
  if (table === null) return false;
  const { ways = [], doors } = table;
  if (ways.length === 0 || ways.some((address) => !hosts.includes(address))) return true;
  const open = new Set(
    leases.flatMap(({ hold, isOpen, isAlive, wish }) => (hold || (isOpen && isAlive) ? [wish.door?.port] : [])),
  );
  const lacksOne = doors.some(({ port, remote }) => !open.has(port) && Object.keys(remote).length > 0);
  return !lacksOne || (ways.length === 1 && doors.some(({ port }) => open.has(port)));
}
