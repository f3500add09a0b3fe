// Decides how the router changes to a new nginx program. The new program starts in a second container, which gets the
// same listening sockets from the tree. nginx's own binary upgrade cannot work: a container ends with its first master.
import { backoffMs } from '../../base/backoff.ts';

/** The processes of the router's sandbox. */
export interface Roster {
  readonly serving: string;
  /** Runs the new program, which has not proved yet that it works. */
  readonly starting: string | null;
  /** These accept no connections, and finish the ones that they have. */
  readonly retiring: readonly string[];
}

export interface Upgrade {
  readonly roster: Roster;
  /** While `closing`, answers end their connections, so that none is in use when the old nginx closes the idle ones. */
  readonly phase: 'current' | 'settling' | 'starting' | 'closing' | 'failed';
  readonly sinceMs: number;
  /** Of the new files. */
  readonly stamp: string | null;
  /** Of the new master. */
  readonly workers: readonly number[];
  readonly failure: { readonly reason: string; readonly count: number } | null;
}

export interface Master {
  readonly workers: readonly number[];
  /** Why its container has ended since it was added. */
  readonly failure: string | null;
}

export interface Observation {
  /** Of the files that have replaced those of the serving nginx. Null: there are none. */
  readonly stamp: string | null;
  /** Why the installed program cannot be the router. */
  readonly obstacle: string | null;
  /** By process. */
  readonly masters: ReadonlyMap<string, Master>;
}

export const firstRoster: Roster = { serving: 'nginx', starting: null, retiring: [] };

/** A package manager replaces several files, one after the other. */
const settleMs = 2_000;
const startMs = 30_000;
const closingMs = 3_000;
/** A missing library can arrive without a change of the stamp. */
const retries = { firstMs: 60_000, maxMs: 3_600_000 };

export function upgradeFrom(roster: Roster, nowMs: number): Upgrade {
  const phase = roster.starting === null ? 'current' : 'starting';
  return { roster, phase, sinceMs: nowMs, stamp: null, workers: [], failure: null };
}

export function processesOf({ serving, starting, retiring }: Roster): readonly string[] {
  return [serving, ...(starting === null ? [] : [starting]), ...retiring].sort();
}

export function step(before: Upgrade, seen: Observation, nowMs: number): Upgrade {
  const retiring = before.roster.retiring.filter((name) => seen.masters.get(name)?.workers.length);
  const state = { ...before, roster: { ...before.roster, retiring } };
  const { roster, phase } = state;
  if (roster.starting !== null) return withSuccessor(state, roster.starting, seen, nowMs);
  if (seen.stamp === null) return upgradeFrom(roster, nowMs);
  if (seen.stamp !== state.stamp) return { ...state, phase: 'settling', sinceMs: nowMs, stamp: seen.stamp };
  const pauseMs = phase === 'failed' ? backoffMs(retries, state.failure?.count ?? 1) : settleMs;
  if (nowMs - state.sinceMs < pauseMs) return state;
  if (seen.obstacle !== null) return failed(state, seen.obstacle, nowMs);
  const starting = freeName([...processesOf(before.roster), ...seen.masters.keys()]);
  return { ...state, roster: { ...roster, starting }, phase: 'starting', sinceMs: nowMs };
}

function withSuccessor(state: Upgrade, name: string, { masters }: Observation, nowMs: number): Upgrade {
  const { workers = [], failure = null } = masters.get(name) ?? {};
  if (failure !== null) return failed(state, failure, nowMs);
  if (state.phase === 'starting') {
    if (workers.length > 0) return { ...state, phase: 'closing', sinceMs: nowMs, workers };
    return nowMs - state.sinceMs < startMs ? state : failed(state, 'the router has not started it', nowMs);
  }
  if (!state.workers.every((pid) => workers.includes(pid))) return failed(state, 'its workers have ended', nowMs);
  if (nowMs - state.sinceMs < closingMs) return state;
  const { serving, retiring } = state.roster;
  return upgradeFrom({ serving: name, starting: null, retiring: [...retiring, serving] }, nowMs);
}

function failed(state: Upgrade, reason: string, nowMs: number): Upgrade {
  const { serving, starting, retiring } = state.roster;
  const roster = { serving, starting: null, retiring: starting === null ? retiring : [...retiring, starting] };
  const failure = { reason, count: (state.failure?.count ?? 0) + 1 };
  return { ...state, roster, phase: 'failed', sinceMs: nowMs, failure };
}

function freeName(taken: readonly string[]): string {
  let name = firstRoster.serving;
  for (let number = 2; taken.includes(name); number++) name = `${firstRoster.serving}-${number}`;
  return name;
}
