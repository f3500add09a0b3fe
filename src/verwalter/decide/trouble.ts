// Elections use UDP, so a leader can keep its majority although no host gets a schedule from it or a report to it.
import type { Trouble } from '../../cluster/member.ts';
import { sitOut } from './stand.ts';
import type { Env, State } from './state.ts';

/** Far longer than a busy leader fails to answer, or than the election after a crash takes. */
const outageMs = 30_000;
/** A new leader may gather for 75 s before its followers have a schedule to fetch. */
const sameOutageMs = 120_000;

/** What this node tells the others in gossip. */
export function troubleOf(state: State): Trouble | undefined {
  const { phase, loss, lastKnown, errors } = state;
  if (phase.kind === 'following' && phase.retryMs > 0 && errors.fetch !== null) return 'leader-unreachable';
  // A leader without a schedule has nothing to fetch, and must hear of the loss first.
  if (loss !== null && loss !== 'accepted' && lastKnown === null) return 'schedule-lost';
  return reportErrorOf(state) === null ? undefined : 'leader-unreachable';
}

export function reportErrorOf({ phase }: State): string | null {
  return phase.kind === 'following' ? phase.reportError : null;
}

export function reported(state: State, leaderId: string, reportError: string | null): State {
  const { phase } = state;
  if (phase.kind !== 'following' || phase.leaderId !== leaderId) return state;
  return { ...state, phase: { ...phase, reportError } };
}

/**
 * A leader that a majority cannot reach steps down. It stays if its predecessor had the same fault, because then the
 * network is the cause, and each further leader would only make another schedule that nobody gets.
 */
export function watchOutage(state: State, env: Env): State {
  if (!isOutage(state)) return state.outageSinceMs === null ? state : { ...state, outageSinceMs: null };
  if (state.outageSinceMs === null) return { ...state, outageSinceMs: env.nowMs };
  const lastedMs = env.nowMs - state.outageSinceMs;
  if (state.leadership.role === 'follower')
    return lastedMs < outageMs / 2 ? state : { ...state, formerOutageMs: env.nowMs };
  const isInherited = state.outageSinceMs - state.formerOutageMs < sameOutageMs;
  if (lastedMs < outageMs || isInherited || state.sitsOutUntilMs !== null) return state;
  // It is its own predecessor if no other host can lead.
  return sitOut({ ...state, formerOutageMs: env.nowMs }, env);
}

function isOutage(state: State): boolean {
  if (state.leadership.role === 'none') return false;
  const others = state.members.filter(
    ({ liveness, trouble }) => liveness !== 'dead' && trouble === 'leader-unreachable',
  );
  const cutOff = others.length + Number(troubleOf(state) === 'leader-unreachable');
  return 2 * cutOff > state.members.length + 1;
}
