// Decides when a holder renews its leases, and what a voter answers and stores. ../lease.ts has the rules.

import { parseJson } from '../../../../base/json.ts';
import { parse } from '../../../../base/schema.ts';
import type { AppsState } from '../../../model/state.ts';
import { anyVolume, approved, type LeaseRequest, type Leases, leaseMs, renewMs, type Vote } from '../lease.ts';
import { votesSchema } from '../stored.ts';

/** Its times are of the boot clock. */
export interface HolderState {
  /** What the schedule gave to this host when the last pass began. */
  readonly leases: Leases;
  readonly askedAtMs: number;
  /** By name: the ends that the tree has confirmed. */
  readonly ends: ReadonlyMap<string, number>;
  readonly problems: readonly string[];
}

export const noLeases: HolderState = { leases: {}, askedAtMs: 0, ends: new Map(), problems: [] };

type Ends = Readonly<Record<string, number>>;

export type HolderEvent =
  | { readonly kind: 'pass'; readonly leases: Leases }
  | { readonly kind: 'granted'; readonly volumes: readonly string[] }
  | { readonly kind: 'extended'; readonly ends: Ends }
  | { readonly kind: 'failed'; readonly reason: string };

/** The outcome of each is the next event. `rest` ends the pass; null: this host needs no lease. */
export type HolderEffect =
  | { readonly kind: 'ask'; readonly leases: Leases; readonly renewals: readonly string[] }
  | { readonly kind: 'extend'; readonly ends: Ends }
  | { readonly kind: 'rest'; readonly ms: number | null };

interface HolderStep {
  readonly state: HolderState;
  readonly effect: HolderEffect;
}

const retryMs = 500;

export function stepHolder(state: HolderState, event: HolderEvent, bootMs: number): HolderStep {
  switch (event.kind) {
    case 'pass': {
      const { leases } = event;
      const ends = new Map(Object.values(leases).map((name) => [name, state.ends.get(name) ?? 0]));
      const next = { ...state, leases, ends, askedAtMs: bootMs };
      if (untilRenewalMs(next, bootMs) > 0) return rest(next, bootMs);
      const renewals = Object.entries(leases).flatMap(([volume, name]) =>
        (ends.get(name) ?? 0) > bootMs ? volume : [],
      );
      return { state: next, effect: { kind: 'ask', leases, renewals } };
    }
    case 'granted': {
      // Every vote is later than the question, so the lease ends before any voter regards it as ended.
      const names = event.volumes.flatMap((volume) => state.leases[volume] ?? []);
      const ends = Object.fromEntries(names.map((name) => [name, state.askedAtMs + leaseMs]));
      return names.length > 0 ? { state, effect: { kind: 'extend', ends } } : rest(state, bootMs);
    }
    case 'extended':
      return rest({ ...state, ends: new Map([...state.ends, ...Object.entries(event.ends)]) }, bootMs);
    case 'failed':
      return rest(state, bootMs, event.reason);
    default:
      return event satisfies never;
  }
}

function untilRenewalMs({ ends }: HolderState, bootMs: number): number {
  return Math.min(...ends.values()) - bootMs - (leaseMs - renewMs);
}

function rest(state: HolderState, bootMs: number, reason = 'no majority of the hosts has voted for it'): HolderStep {
  const problems = Object.entries(state.leases).flatMap(([volume, name]) =>
    (state.ends.get(name) ?? 0) > bootMs
      ? []
      : `the volume ${volume} has no lease, so its programs do not run: ${reason}`,
  );
  const ms = state.ends.size === 0 ? null : Math.max(retryMs, untilRenewalMs(state, bootMs));
  return { state: { ...state, problems }, effect: { kind: 'rest', ms } };
}

/** The leases with which a container can start. */
export function usableLeases({ ends }: HolderState, bootMs: number): Readonly<Record<string, true>> | undefined {
  const names = [...ends].filter(([, endMs]) => endMs - bootMs > renewMs);
  return names.length === 0 ? undefined : Object.fromEntries(names.map(([name]) => [name, true]));
}

/** By volume: for how long those of these leases last that are valid. */
export function remainingMs({ ends }: HolderState, leases: Leases, bootMs: number): Readonly<Record<string, number>> {
  const all = Object.entries(leases).map(([volume, name]) => [volume, (ends.get(name) ?? 0) - bootMs] as const);
  return Object.fromEntries(all.filter(([, ms]) => ms > 0));
}

/** By volume. */
export type Votes = ReadonlyMap<string, Vote>;

export interface VoterStep {
  readonly votes: Votes;
  /** The new text of the file. The step counts only if it is on the disk. Null: the file stays. */
  readonly store: string | null;
  readonly ballot: readonly string[];
}

interface VoterEvent {
  readonly schedule: AppsState | null;
  readonly request: LeaseRequest;
  /** Their holder has a valid lease, so the former one has ended. A majority has just renewed it, or it outlasts the last vote. */
  readonly settled?: readonly string[];
}

export function stepVoter(before: Votes, event: VoterEvent, nowMs: number): VoterStep {
  const { schedule, request, settled = [] } = event;
  const ballot = approved(schedule, before, request, nowMs, settled);
  const votes = new Map(before);
  for (const volume of ballot) votes.set(volume, { lease: request.leases[volume] as string, atMs: nowMs });
  if (ballot.every((volume) => before.get(volume)?.lease === request.leases[volume]))
    return { votes, store: null, ballot };
  const names = Object.fromEntries(
    [...votes].flatMap(([volume, { lease }]) => (volume === anyVolume ? [] : [[volume, lease]])),
  );
  return { votes, store: JSON.stringify(names), ballot };
}

/**
 * The file has no times, so each vote counts as given now. If `read` fails for another reason than a missing file, this host
 * may have voted for any lease.
 */
export function storedVotes(read: () => string, nowMs: number): Votes {
  try {
    return new Map(
      Object.entries(parse(votesSchema, parseJson(read()))).map(([volume, lease]) => [
        volume,
        { lease, atMs: nowMs, isStored: true },
      ]),
    );
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    return new Map(isMissing ? [] : [[anyVolume, { lease: '', atMs: nowMs }]]);
  }
}
