import type { Env } from '../../base/env.ts';
import { uniform } from '../../base/env.ts';
import { type Forgotten, nobodyForgotten } from '../forgotten.ts';
import type { ScheduleStamp } from '../member.ts';
import type { ElectionConfig } from './config.ts';

/** The data about a known node that the election needs. Times are on the monotonic clock. */
export interface Voter {
  readonly id: string;
  readonly lastReportDirectMs: number | null;
  /** Not considered dead. */
  readonly visible: boolean;
}

export type Role =
  /** Has just started or has no recent list of peers. It follows any node that pings it, but does not ask for votes. */
  | { readonly kind: 'starting'; readonly deadlineMs: number }
  /** Asks for pre-votes for the epoch `asked`. The node's own epoch does not change. */
  | {
      readonly kind: 'asking';
      readonly asked: number;
      readonly needed: number;
      readonly grants: ReadonlySet<string>;
      readonly resendMs: number;
      readonly deadlineMs: number;
    }
  | {
      readonly kind: 'electing';
      /** The quorum at the start of the election; the number of nodes may have grown since. */
      readonly needed: number;
      readonly votes: ReadonlySet<string>;
      readonly resendMs: number;
      readonly deadlineMs: number;
    }
  | {
      readonly kind: 'voted';
      readonly peer: string;
      readonly life: number;
      readonly sinceMs: number;
      readonly deadlineMs: number;
    }
  | {
      readonly kind: 'leader';
      readonly sinceMs: number;
      readonly nextPingMs: number;
      /** Nodes that voted for this one. */
      readonly votes: ReadonlySet<string>;
      /** Time of the last pong in this term, by node id. */
      readonly heardMs: ReadonlyMap<string, number>;
      /** Stamp of the schedule made in this term. */
      readonly schedule: ScheduleStamp | null;
    }
  | {
      readonly kind: 'follower';
      readonly leader: string;
      /** Stamp in the leader's last ping. */
      readonly schedule: ScheduleStamp | null;
      readonly deadlineMs: number;
    };

export interface ElectionState {
  readonly config: ElectionConfig;
  readonly id: string;
  readonly life: number;
  readonly startedMs: number;
  /** The highest epoch in which this node took part; 0 before the first. A process votes at most once in each epoch. */
  readonly epoch: number;
  readonly role: Role;
  readonly peers: ReadonlyMap<string, Voter>;
  /** When the list of peers was last confirmed; null: never. */
  readonly peersMs: number | null;
  /** Time of the last ping of the current or last leader; null: the leader is known only from other nodes. */
  readonly leaderHeardMs: number | null;
  readonly schedule: ScheduleStamp | null;
  readonly errors: number;
  /** Set by the program that uses the cluster: false if it could not do a leader's work. */
  readonly willing: boolean;
  /** Does not contain a peer, but perhaps this node. */
  readonly forgotten: Forgotten;
  /** When it was learned. */
  readonly forgottenMs: number;
  /** Counters of events, for diagnosis. */
  readonly counts: {
    readonly asked: number;
    readonly elections: number;
    readonly won: number;
    readonly steppedDown: number;
  };
}

export function startElection(config: ElectionConfig, id: string, life: number, env: Env): ElectionState {
  const delay = config.forceLeader ? 0 : config.startMs + uniform(env, ...config.intervalMs);
  return {
    config,
    id,
    life,
    startedMs: env.nowMs,
    epoch: 0,
    role: { kind: 'starting', deadlineMs: env.nowMs + delay },
    peers: new Map(),
    peersMs: null,
    leaderHeardMs: null,
    schedule: null,
    errors: 0,
    willing: true,
    forgotten: nobodyForgotten,
    forgottenMs: env.nowMs,
    counts: { asked: 0, elections: 0, won: 0, steppedDown: 0 },
  };
}

export function electionWakeMs(state: ElectionState): number {
  const { role } = state;
  switch (role.kind) {
    case 'starting':
    case 'voted':
    case 'follower':
      return role.deadlineMs;
    case 'asking':
    case 'electing':
      return Math.min(role.deadlineMs, role.resendMs);
    case 'leader':
      return role.nextPingMs;
    default:
      return role satisfies never;
  }
}

/**
 * Votes are not stored on disk. After a start, a node votes for nobody, including itself, until every candidacy in
 * which it may have voted before the restart is over. The longest election interval is four times the longest
 * candidacy.
 */
export function canVote(state: ElectionState, nowMs: number): boolean {
  return !isForgotten(state) && nowMs >= state.startedMs + state.config.intervalMs[1];
}

/** Whether this node was removed from the cluster. */
export function isForgotten({ forgotten, id, config }: ElectionState): boolean {
  return forgotten.ids.has(id) && !config.forceLeader;
}
