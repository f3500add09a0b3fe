// Decides for which receiver the commits of a database wait.
import type { LogState } from '../../model/durability.ts';

/** What the database says about itself. */
export interface Sight {
  /** The epoch for whose receiver it is set to wait. 0: for one that never comes. Null: for none. */
  readonly awaited: number | null;
  /** How far its own disk has the log. */
  readonly position: number;
  /** How far the receiver of the schedule's epoch has it. Null: it is absent, or has no copy that its log continues. */
  readonly received: number | null;
  /** The receiver could connect, or a commit waits. Not so while the database restarts. */
  readonly isReachable: boolean;
  /** It is about to stop, and waits for the end of its connections. */
  readonly isEnding?: boolean;
  /** A setting lets commits return without a durable log. */
  readonly isLax: boolean;
}

export interface GuardState {
  /** A majority has released this epoch and all earlier ones. */
  readonly released: number;
  readonly confirmed: number | undefined;
  /** Each commit after this position has waited for the epoch. */
  readonly barrier: { readonly epoch: number; readonly position: number } | undefined;
  /** The receiver has lacked this position since that time. */
  readonly behind: { readonly position: number; readonly sinceMs: number } | undefined;
  readonly isStalled: boolean;
}

export const unguarded: GuardState = {
  released: 0,
  confirmed: undefined,
  barrier: undefined,
  behind: undefined,
  isStalled: false,
};

export type GuardEffect =
  /** Ask for the votes. */
  | { readonly kind: 'release'; readonly epoch: number }
  | { readonly kind: 'await'; readonly epoch: number | null }
  /** The database applies that setting late. Find a position from which it has. */
  | { readonly kind: 'barrier'; readonly epoch: number }
  | { readonly kind: 'rest'; readonly ms: number };

export interface GuardInput {
  readonly log: LogState;
  readonly sight: Sight;
  /** The last epoch that this host has voted to release. */
  readonly voted: number;
  readonly nowMs: number;
}

interface GuardStep {
  readonly state: GuardState;
  readonly effect: GuardEffect;
}

/** It outlasts the restart of an agent. With a pause before it and the votes after it, a commit waits less than 15 s. */
export const stallMs = 7_000;
const pausesMs = { steady: 2_000, changing: 250 } as const;
/** Commits begin to wait only for a receiver that is this close. */
const closeBytes = 16 * 2 ** 20;

export function stepGuard(before: GuardState, input: GuardInput): GuardStep {
  const { log, sight, voted } = input;
  const epoch = log.host !== undefined && log.epoch > Math.max(before.released, voted) ? log.epoch : null;
  const isPromised = epoch !== null && (log.state === 'synchronous' || before.confirmed === epoch);
  if (epoch !== null && sight.awaited === epoch) return whileAwaited(before, input, isPromised);

  const state = { ...unguarded, released: before.released };
  const isClose = sight.received !== null && sight.position - sight.received <= closeBytes;
  const next = log.strict ? (epoch ?? sight.awaited ?? 0) : isClose && !sight.isLax ? epoch : null;
  // Somebody else has changed the setting, so commits may have passed the receiver.
  if (isPromised) return { state: { ...state, confirmed: before.confirmed }, effect: { kind: 'release', epoch } };
  if (next === sight.awaited) {
    const confirmed = log.state === 'ending' ? log.epoch : undefined;
    return { state: { ...state, confirmed }, effect: rest(epoch === null ? 'steady' : 'changing') };
  }
  if (sight.awaited !== null && sight.awaited > state.released)
    return { state, effect: { kind: 'release', epoch: sight.awaited } };
  return { state, effect: { kind: 'await', epoch: next } };
}

function rest(pause: keyof typeof pausesMs): GuardEffect {
  return { kind: 'rest', ms: pausesMs[pause] };
}

function whileAwaited(before: GuardState, { log, sight, nowMs }: GuardInput, isPromised: boolean): GuardStep {
  const { epoch } = log;
  const has = (position: number): boolean => sight.received !== null && sight.received >= position;
  const pending = before.behind && !has(before.behind.position) ? before.behind : undefined;
  const isAhead = sight.isReachable && !has(sight.position);
  const behind = isAhead ? (pending ?? { position: sight.position, sinceMs: nowMs }) : undefined;
  const barrier = before.barrier?.epoch === epoch ? before.barrier : undefined;
  const isConfirmed = isPromised || (barrier !== undefined && has(barrier.position) && !sight.isLax);
  const isStalled = behind !== undefined && nowMs - behind.sinceMs >= stallMs;
  const state = { ...before, behind, barrier, isStalled, confirmed: isConfirmed ? epoch : undefined };
  if ((isStalled && !log.strict) || (isPromised && sight.isLax)) return { state, effect: { kind: 'release', epoch } };
  if (!isConfirmed && barrier === undefined) return { state, effect: { kind: 'barrier', epoch } };
  return { state, effect: rest(!isStalled && (pending || !isConfirmed) ? 'changing' : 'steady') };
}
