// The rules of the leases for `failover: auto`. A host runs the programs of such a volume only while it has the lease.
// The leader extends it with the votes of a majority, and a host votes for a new lease only after the end of the last one
// for which it has voted. Any two majorities share a host, so two leases of a volume never overlap.
import { type AppsState, identityOf } from '../../model/state.ts';

/** From the moment at which the holder asks. It outlasts an election or the restart of an agent. */
export const leaseMs = 30_000;
export const renewMs = 5_000;
/** `kLeaseStopMs` of the knot: the time from the end of a lease to SIGKILL. */
export const leaseStopMs = 10_000;
/** For clocks that run at different rates, and for killed processes to end. */
const marginMs = 5_000;

/** The names of leases by `APP/VOLUME`. */
export type Leases = Readonly<Record<string, string>>;

export interface LeaseRequest {
  readonly hostId: string;
  readonly leases: Leases;
  /** The volumes whose lease the holder still has. */
  readonly renewals?: readonly string[];
}

/** The last vote of a host for a volume. The time is that of its monotonic clock. */
export interface Vote {
  readonly lease: string;
  readonly atMs: number;
  /** It is from before the start of the agent, and may be much older than `atMs`. */
  readonly isStored?: true;
}

/** Stands for all volumes without a known vote, after the stored votes were lost. */
export const anyVolume = '*';

/** The leases that the schedule gives to a host. */
export function leasesOf(state: AppsState | null, hostId: string): Leases {
  const entries = Object.values(state?.apps ?? {}).flatMap((app) =>
    Object.keys(app.volumes).flatMap((name) => {
      const { lease, host_id } = identityOf(app, name) ?? {};
      return lease !== undefined && host_id === hostId ? [[`${app.name}/${name}`, lease]] : [];
    }),
  );
  return Object.fromEntries(entries);
}

/**
 * The volumes for whose lease a host votes. It goes by its own schedule, so a lease needs a majority that knows it.
 * For the `settled` volumes, it does not wait for the end of its last vote.
 */
export function approved(
  state: AppsState | null,
  votes: ReadonlyMap<string, Vote>,
  { hostId, leases }: LeaseRequest,
  nowMs: number,
  settled: readonly string[] = [],
): readonly string[] {
  return Object.entries(leasesOf(state, hostId)).flatMap(([volume, lease]) => {
    const last = votes.get(volume) ?? votes.get(anyVolume);
    const isFree = last === undefined || last.lease === lease || nowMs - last.atMs >= leaseMs + leaseStopMs + marginMs;
    // A host that has lost its votes must store none yet: after a restart, the file would pass for complete.
    const isSettled = settled.includes(volume) && votes.has(volume);
    return leases[volume] === lease && (isFree || isSettled) ? volume : [];
  });
}

/** Those of these leases for which a host may have to wait only because its stored votes have no times. */
export function contested(votes: ReadonlyMap<string, Vote>, leases: Leases): Leases {
  const isContested = ([volume, name]: readonly [string, string]): boolean => {
    const last = votes.get(volume);
    return last?.isStored === true && last.lease !== name;
  };
  return Object.fromEntries(Object.entries(leases).filter(isContested));
}

/**
 * The volumes whose stored vote can no longer lead to a valid lease. `ends` has times until which another lease of the volume
 * lasts at least. Its majority grants nothing else until `leaseStopMs + marginMs` after that, and a lease ends at most
 * `leaseMs` after its votes. A second margin covers the clocks of these hosts.
 */
export function outlasted(votes: ReadonlyMap<string, Vote>, ends: ReadonlyMap<string, number>): readonly string[] {
  return [...votes].flatMap(([volume, { atMs, isStored }]) =>
    isStored && (ends.get(volume) ?? Number.NEGATIVE_INFINITY) + leaseStopMs >= atMs + leaseMs ? volume : [],
  );
}

/**
 * The volumes for which the leader collects votes. The first grant of a lease needs its own vote, because hosts that have
 * just joined could form a majority that knows nothing of the former lease. For a renewal, the leader may vote after the
 * majority. Otherwise the lease would lapse under a restarted leader that has to wait for the end of a stored vote.
 */
export function proposed(
  state: AppsState | null,
  { hostId, leases, renewals = [] }: LeaseRequest,
  ownBallot: readonly string[],
): readonly string[] {
  return Object.entries(leasesOf(state, hostId)).flatMap(([volume, lease]) =>
    (leases[volume] === lease && renewals.includes(volume)) || ownBallot.includes(volume) ? volume : [],
  );
}

/** The ids of the hosts that vote. Lost ones count until they are forgotten. */
export function votersOf(state: AppsState | null): readonly string[] {
  return Object.entries(state?.hosts ?? {}).map(([name, { id }]) => id ?? name);
}

/** Those of the proposed volumes that a majority has approved. `ballots` has the answer of each voter that has given one. */
export function granted(
  volumes: readonly string[],
  ballots: readonly (readonly string[])[],
  voters: number,
): readonly string[] {
  return volumes.filter((volume) => 2 * ballots.filter((ballot) => ballot.includes(volume)).length > voters);
}
