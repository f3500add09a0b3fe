import type { Json, JsonObject } from '../../base/json.ts';
import type { ExceededLimit } from '../../formats/recording.ts';
import type { Leadership, Member, ScheduleStamp } from '../ports.ts';
import type { Schedule } from '../schedule/schedule.ts';
import type { Held } from './guard.ts';

// State of the machine that decides how a node obtains or computes the schedule.

/** External inputs that the state machine reads at each event. */
export interface Env {
  /** Monotonic; used for all timeouts. */
  readonly nowMs: number;
  /** Since the epoch; goes into stamps and action ids only. */
  readonly wallMs: number;
  /** Uniform in [0, 1). */
  readonly random: () => number;
}

export interface Settings {
  readonly selfId: string;
  /** 5 s from the end of one round to the next, because metrics do not show changes any faster. */
  readonly roundIntervalMs: number;
  /** Fraction of all instances that one round may stop without confirmation, 0 to 1. */
  readonly maxShrink: number;
}

/** A leader that produces no schedule for this long steps down. Another node's scheduler may work. */
export const noSuccessMs = 300_000;
/** How long it then stays out of elections. */
export const sitOutMs = 60_000;
/** Changes come in bursts, so wait for the rest of a burst. */
export const debounceMs = 200;
export const betweenRoundsMs = 1000;

/** An update takes several rounds, and a user waits for it. Short rounds may follow each other sooner. */
export function betweenReadyRoundsMs(lastRoundMs: number): number {
  return Math.min(200, Math.max(40, 4 * lastRoundMs));
}

export const afterFailureMs = 1000;
/** The longest time that a new leader waits for all peers to announce their schedules. */
export const gracefulMs = 15_000;
export const gracefulMinMs = 2000;
export const gatherMaxMs = 75_000;
/** Without an answer for this long, another holder is asked as well. */
export const askAnotherMs = 1000;
/** Three heartbeats. This lets a new leader see and merge a follower's schedule before the follower replaces it. */
export const tellFirstMs = 1500;
/** Number of schedule bodies that a node keeps to serve by hash. */
export const storeSize = 8;
export const poisonAfter = 3;

export type RoundReason = 'timer' | 'action' | 'runtime' | 'scheduler' | 'peers' | 'ready' | 'datacenters';

export interface QueuedAction {
  readonly id: number;
  readonly value: Json;
}

export interface Fetch {
  readonly request: number;
  readonly hash: string;
  readonly addr: string;
  readonly sinceMs: number;
}

export interface ParentMeta {
  readonly hash: string;
  readonly timestamp: number;
  readonly origin: string;
  readonly holders: readonly string[];
}

export interface RunningRound {
  readonly round: number;
  readonly timestamp: number;
  readonly actions: readonly QueuedAction[];
  readonly newRuntime: boolean;
}

/**
 * After three failures with actions in the queue, rounds omit one action at a time to find the cause. If only omitting
 * all of them helps, several are at fault. Each action in `alone` then gets its own round, in order.
 */
export type Trial = { readonly leftOut: number | 'all' } | { readonly alone: readonly number[] } | null;

export type Phase =
  | { readonly kind: 'unstable' }
  | {
      readonly kind: 'gathering';
      readonly epoch: number;
      readonly sinceMs: number;
      readonly found: readonly Schedule[];
      readonly fetches: readonly Fetch[];
      /** Addresses that failed, with the end of their backoff. */
      readonly resting: Readonly<Record<string, number>>;
    }
  | {
      readonly kind: 'leading';
      readonly epoch: number;
      readonly parents: readonly Schedule[];
      /** This leadership has produced a schedule. */
      readonly made: boolean;
      readonly running: RunningRound | null;
      readonly dueMs: number;
      readonly reason: RoundReason;
      readonly lastStartMs: number;
      /** The duration of the last successful round. */
      readonly lastRoundMs: number;
      readonly failures: number;
      /** Time of the last successful round. Initially, the time when this leadership started scheduling. */
      readonly wellMs: number;
      readonly trial: Trial;
      /** There is new metadata that no successful round has seen. */
      readonly newRuntime: boolean;
      readonly held: Held | null;
      /** Hash of a held schedule that somebody has discarded. */
      readonly discarded: string | null;
      /**
       * Creation time of the newest schedule that this leadership started with; 0 if none. A newer foreign schedule
       * comes from another partition (apart.ts).
       */
      readonly beganWith: number;
      /** Schedules from another partition, for the next round to merge. */
      readonly found: readonly Schedule[];
      readonly fetches: readonly Fetch[];
      readonly resting: Readonly<Record<string, number>>;
    }
  | {
      readonly kind: 'following';
      readonly epoch: number;
      readonly leaderId: string;
      readonly sinceMs: number;
      readonly wanted: ScheduleStamp | null;
      readonly fetch: Fetch | null;
      /** 0 until a fetch from this leader fails. */
      readonly retryMs: number;
      /** Why the last report to this leader has failed. */
      readonly reportError: string | null;
    };

/**
 * The stored schedule was missing or damaged. searching: on this host; replaced: `lastKnown` was found there; unknown:
 * nothing was found; stranded: this host leads, and the other hosts have given it none either; accepted: an operator has
 * given it up. A leader that has never had a schedule is also stranded by the loss of another host.
 */
export type Loss = 'searching' | 'replaced' | 'unknown' | 'stranded' | 'accepted';

export interface State {
  readonly settings: Settings;
  readonly leadership: Leadership;
  readonly members: readonly Member[];
  /** Offset of the members' clock from `nowMs` when they were reported. The wall clock may have been set since. */
  readonly membersClockMs: number;
  readonly phase: Phase;
  readonly lastKnown: Schedule | null;
  readonly loss: Loss | null;
  /** False until a scheduler has loaded. Without one, this node cannot lead. */
  readonly loaded: boolean;
  /** After leading without success, the node stays out of elections until this time. Otherwise null. */
  readonly sitsOutUntilMs: number | null;
  /** Since when a majority of the hosts cannot reach the present leader. */
  readonly outageSinceMs: number | null;
  /** When this node last followed a leader during a long outage, or stepped down because of one. */
  readonly formerOutageMs: number;
  /** Timestamp of the first stamp with this hash. An unchanged schedule gets a new stamp in each round. */
  readonly heldSince: number;
  /** Hash that the current leader has confirmed or produced. */
  readonly stable: string | null;
  /** Newest first. */
  readonly store: readonly Schedule[];
  readonly actions: readonly QueuedAction[];
  /** 0 if no id has been assigned. */
  readonly lastActionId: number;
  /** Errors of the latest rounds and fetches; null means no error. */
  readonly errors: Readonly<Record<'scheduler' | 'fetch' | 'guard', string | null>>;
  /** Number of the last request or round. */
  readonly counter: number;
}

export type Event =
  | { readonly kind: 'tick' }
  | { readonly kind: 'cluster'; readonly leadership: Leadership; readonly members: readonly Member[] }
  /** The facts of a host have changed, or an update can proceed for another reason. */
  | { readonly kind: 'ready' }
  /** The state, a request or a grant of another data centre has changed. */
  | { readonly kind: 'datacenters' }
  /** Another node should lead. */
  | { readonly kind: 'stand-aside' }
  | { readonly kind: 'changed'; readonly reason: 'runtime' | 'scheduler' }
  | { readonly kind: 'action'; readonly ticket: number; readonly value: Json }
  | { readonly kind: 'action-expired'; readonly id: number }
  | { readonly kind: 'guard'; readonly decision: 'apply' | 'discard'; readonly hash: string }
  /** The search for a replacement of the stored schedule has ended. */
  | { readonly kind: 'searched'; readonly schedule: Schedule | null }
  /** An operator gives the lost schedule up. */
  | { readonly kind: 'start-empty' }
  /** The outcome of a request that another part of the agent has sent to a leader. */
  | { readonly kind: 'reported'; readonly leaderId: string; readonly error: string | null }
  | { readonly kind: 'fetched'; readonly request: number; readonly body: unknown }
  | { readonly kind: 'fetch-failed'; readonly request: number; readonly error: string }
  | {
      readonly kind: 'round-done';
      readonly round: number;
      readonly data: JsonObject;
      readonly hash: string;
      readonly answers: JsonObject;
      /** Apps that the schedule lacks although nobody removed them; default: none. */
      readonly dropped?: readonly string[];
    }
  | {
      readonly kind: 'round-failed';
      readonly round: number;
      readonly error: string;
      readonly limit?: ExceededLimit | undefined;
    };

export type Effect =
  | { readonly kind: 'fetch'; readonly request: number; readonly addr: string; readonly hash: string }
  | {
      readonly kind: 'start-round';
      readonly round: number;
      readonly epoch: number;
      readonly reason: RoundReason;
      readonly parents: readonly Schedule[];
      readonly parentsMeta: readonly ParentMeta[];
      readonly actions: readonly QueuedAction[];
    }
  | { readonly kind: 'may-lead'; readonly allowed: boolean }
  | { readonly kind: 'announce'; readonly stamp: ScheduleStamp | null }
  | { readonly kind: 'persist'; readonly schedule: Schedule }
  | { readonly kind: 'render'; readonly schedule: Schedule }
  | { readonly kind: 'action-queued'; readonly ticket: number; readonly id: number }
  | { readonly kind: 'action-refused'; readonly ticket: number; readonly status: 429 | 503; readonly error: string }
  | {
      readonly kind: 'action-answered';
      readonly id: number;
      readonly status: 200 | 204 | 422 | 503 | 504;
      readonly value: Json;
    };

export interface Step {
  readonly state: State;
  readonly effects: readonly Effect[];
}

export function initialState(settings: Settings, stored: Schedule | null, isLost = false): State {
  return {
    settings,
    leadership: { role: 'none', epoch: 0 },
    members: [],
    membersClockMs: 0,
    phase: { kind: 'unstable' },
    lastKnown: stored,
    heldSince: stored?.timestamp ?? 0,
    loss: isLost ? 'searching' : null,
    loaded: false,
    sitsOutUntilMs: null,
    outageSinceMs: null,
    formerOutageMs: Number.NEGATIVE_INFINITY,
    stable: null,
    store: stored === null ? [] : [stored],
    actions: [],
    lastActionId: 0,
    errors: { scheduler: null, fetch: null, guard: null },
    counter: 0,
  };
}

/** Replaces an older wrapper that has the same hash. */
export function remember(store: readonly Schedule[], schedule: Schedule): readonly Schedule[] {
  return [schedule, ...store.filter((other) => other.hash !== schedule.hash)].slice(0, storeSize);
}
