// Decides for which receiver the commits of a database wait, and when it must stop answering.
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
  /** A setting lets commits return without a durable log, or makes them wait for a standby of the user. */
  readonly isLax: boolean;
}

/** The receiver has lacked this position since that time. */
interface Lag {
  readonly position: number;
  readonly sinceMs: number;
}

export interface GuardState {
  /** A majority has released this epoch and all earlier ones. */
  readonly released: number;
  readonly confirmed: number | undefined;
  /** Each commit after this position has waited for the epoch. */
  readonly barrier: { readonly epoch: number; readonly position: number } | undefined;
  readonly behind: Lag | undefined;
  readonly isStalled: boolean;
  /** Since then, neither the receiver nor a majority has shown that no other host has taken over. */
  readonly doubt: Lag | undefined;
  /** It can commit nothing, and its data may be outdated. So it gets no clients. */
  readonly isFenced: boolean;
}

export const unguarded: GuardState = {
  released: 0,
  confirmed: undefined,
  barrier: undefined,
  behind: undefined,
  isStalled: false,
  doubt: undefined,
  isFenced: false,
};

/** For a server that was fenced before the start of the agent. */
export const stillFenced: GuardState = {
  ...unguarded,
  doubt: { position: Number.POSITIVE_INFINITY, sinceMs: Number.NEGATIVE_INFINITY },
  isFenced: true,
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
/** The votes that follow a stall get the rest of this time. */
const fenceMs = 12_000;
const pausesMs = { steady: 2_000, changing: 250 } as const;
/** Commits begin to wait only for a receiver that is this close. */
const closeBytes = 16 * 2 ** 20;

export function stepGuard(before: GuardState, input: GuardInput): GuardStep {
  const { state, effect } = stepWaiting(before, input);
  const { log, sight, nowMs } = input;
  const mayBeReplaced = Boolean(sight.awaited) && (sight.isReachable || before.isFenced);
  const received = sight.awaited === log.epoch ? sight.received : null;
  const doubt = mayBeReplaced ? lagOf(before.doubt, { ...sight, received }, nowMs) : undefined;
  const doubtedMs = nowMs - (doubt?.sinceMs ?? nowMs);
  return {
    state: { ...state, doubt, isFenced: doubtedMs >= fenceMs },
    effect: effect.kind === 'rest' && doubtedMs >= stallMs ? { kind: 'release', epoch: 0 } : effect,
  };
}

/** After a majority has agreed to the effect `release`. */
export function released(before: GuardState, epoch: number): GuardState {
  return { ...before, released: Math.max(before.released, epoch), doubt: undefined, isFenced: false };
}

/** While the database does not answer. Its restart is no fault of the receiver, but ends no fence. */
export function unseen(before: GuardState): GuardState {
  return { ...before, behind: undefined, isStalled: false, doubt: before.isFenced ? before.doubt : undefined };
}

function lagOf(before: Lag | undefined, { position, received }: Sight, nowMs: number): Lag | undefined {
  if (received !== null && received >= position) return undefined;
  return before && (received ?? -1) < before.position ? before : { position, sinceMs: nowMs };
}

function stepWaiting(before: GuardState, input: GuardInput): GuardStep {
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
    return { state: { ...state, confirmed }, effect: rest(epoch === null || sight.isLax ? 'steady' : 'changing') };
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
  const isPending = before.behind !== undefined && !has(before.behind.position);
  const behind = sight.isReachable || before.isFenced ? lagOf(before.behind, sight, nowMs) : undefined;
  const barrier = before.barrier?.epoch === epoch ? before.barrier : undefined;
  const isConfirmed = isPromised || (barrier !== undefined && has(barrier.position) && !sight.isLax);
  const isStalled = behind !== undefined && nowMs - behind.sinceMs >= stallMs;
  const state = { ...before, behind, barrier, isStalled, confirmed: isConfirmed ? epoch : undefined };
  if ((isStalled && !log.strict) || (isPromised && sight.isLax)) return { state, effect: { kind: 'release', epoch } };
  if (!isConfirmed && barrier === undefined) return { state, effect: { kind: 'barrier', epoch } };
  return { state, effect: rest(!isStalled && (isPending || !isConfirmed) ? 'changing' : 'steady') };
}
