import type { Member } from '../ports.ts';
import { readSchedule, type Schedule } from '../schedule/schedule.ts';
import { knowsCluster } from './loss.ts';
import { sitOut } from './stand.ts';
import {
  askAnotherMs,
  type Effect,
  type Env,
  type Fetch,
  gatherMaxMs,
  gracefulMinMs,
  gracefulMs,
  type Phase,
  type State,
  type Step,
} from './state.ts';

type Gathering = Extract<Phase, { kind: 'gathering' }>;
/** A leader fetches schedule bodies while gathering and after a partition heals. */
type Asking = Extract<Phase, { kind: 'gathering' | 'leading' }>;

/** Range of the random backoff for a failing address. */
const restMinMs = 100;
const restSpanMs = 200;
/** Longer than a fetch can take. An earlier failure says nothing about a holder that has returned since. */
const failedLatelyMs = 10_000;

export function restMs(env: Env): number {
  return restMinMs + env.random() * restSpanMs;
}

export function startGathering(state: State, epoch: number, env: Env): State {
  return {
    ...state,
    stable: null,
    phase: {
      kind: 'gathering',
      epoch,
      sinceMs: env.nowMs,
      found: state.lastKnown === null ? [] : [state.lastKnown],
      fetches: [],
      resting: {},
    },
  };
}

/** Gossip may still consider a node dead shortly after it returns. */
const heardLatelyMs = 5000;

export function isThere(
  { liveness, lastReportDirect }: Member,
  { membersClockMs }: Pick<State, 'membersClockMs'>,
  env: Env,
): boolean {
  return (
    liveness !== 'dead' || (lastReportDirect !== null && membersClockMs + env.nowMs - lastReportDirect < heardLatelyMs)
  );
}

function hasFailedLately({ resting }: Gathering, addr: string, env: Env): boolean {
  return (resting[addr] ?? -Infinity) > env.nowMs - failedLatelyMs;
}

/** Maps each hash that peers currently hold to its holders. The leader does not wait for a hash without holders. */
function heldHashes(state: State, phase: Gathering, env: Env): ReadonlyMap<string, readonly string[]> {
  const held = new Map<string, string[]>();
  for (const member of state.members) {
    const { schedule, addr } = member;
    if (schedule === null || !isThere(member, state, env)) continue;
    // A node that receives nothing is still heard, but never answers.
    if (member.liveness === 'dead' && hasFailedLately(phase, addr, env)) continue;
    held.set(schedule.hash, [...(held.get(schedule.hash) ?? []), addr]);
  }
  return held;
}

export function gatherStep(before: State, phase: Gathering, env: Env): Step & { readonly finished: boolean } {
  const state = before;
  const held = heldHashes(state, phase, env);
  const have = new Set(phase.found.map((schedule) => schedule.hash));
  const fromStore = state.store.filter((schedule) => held.has(schedule.hash) && !have.has(schedule.hash));
  const found: readonly Schedule[] = [...phase.found, ...fromStore];
  for (const schedule of fromStore) have.add(schedule.hash);
  const missing = [...held].filter(([hash]) => !have.has(hash));

  const waited = env.nowMs - phase.sinceMs;
  const fresh = state.members.filter((member) => member.liveness === 'alive');
  const allReported = fresh.every(
    (member) => member.lastReportDirect !== null && member.lastReportDirect >= phase.sinceMs + state.membersClockMs,
  );
  const graceful = allReported ? gracefulMinMs : gracefulMs;
  // A first round from nothing would stop the apps of the hosts that have a schedule.
  const mayGiveUp = knowsCluster(state, found) || state.loss === 'replaced' || state.loss === 'accepted';
  if ((waited >= graceful && missing.length === 0) || (waited >= gatherMaxMs && mayGiveUp)) {
    return { state: { ...state, phase: { ...phase, found, fetches: [] } }, effects: [], finished: true };
  }

  // The hosts that have the schedule can lead without fetching it.
  const hasFailed = missing.some(([, addresses]) => addresses.some((addr) => hasFailedLately(phase, addr, env)));
  const isStuck = waited >= gatherMaxMs && hasFailed && state.sitsOutUntilMs === null;
  const asked = askHolders(isStuck ? sitOut(state, env) : state, phase, missing, have, env);
  return { ...asked, state: { ...asked.state, phase: { ...phase, found, fetches: asked.fetches } }, finished: false };
}

/** Requests each hash that has no request in flight, and tries another holder if the first is slow. */
export function askHolders(
  before: State,
  { fetches: running, resting }: Pick<Gathering, 'fetches' | 'resting'>,
  missing: readonly (readonly [hash: string, addresses: readonly string[]])[],
  have: ReadonlySet<string>,
  env: Env,
): Step & { readonly fetches: readonly Fetch[] } {
  let state = before;
  const effects: Effect[] = [];
  let fetches = running.filter((fetch) => !have.has(fetch.hash));
  for (const [hash, addresses] of missing) {
    const asked = fetches.filter((fetch) => fetch.hash === hash);
    if (asked.some((fetch) => env.nowMs - fetch.sinceMs < askAnotherMs)) continue;
    const free = addresses.filter(
      (addr) => (resting[addr] ?? 0) <= env.nowMs && !asked.some((fetch) => fetch.addr === addr),
    );
    const addr = free[Math.floor(env.random() * free.length)];
    if (addr === undefined) continue;
    const request = state.counter + 1;
    state = { ...state, counter: request };
    fetches = [...fetches, { request, hash, addr, sinceMs: env.nowMs }];
    effects.push({ kind: 'fetch', request, addr, hash });
  }
  return { state, effects, fetches };
}

export function gatherFetched(state: State, phase: Asking, request: number, body: unknown, env: Env): State {
  const fetch = phase.fetches.find((each) => each.request === request);
  if (fetch === undefined) return state;
  const schedule = readSchedule(body, fetch.hash);
  if ('error' in schedule) return gatherFailed(state, phase, request, schedule.error, env);
  const found = phase.found.some((each) => each.hash === schedule.hash) ? phase.found : [...phase.found, schedule];
  const fetches = phase.fetches.filter((each) => each.hash !== schedule.hash);
  return { ...state, errors: { ...state.errors, fetch: null }, phase: { ...phase, found, fetches } };
}

export function gatherFailed(state: State, phase: Asking, request: number, error: string, env: Env): State {
  const fetch = phase.fetches.find((each) => each.request === request);
  if (fetch === undefined) return state;
  return {
    ...state,
    errors: { ...state.errors, fetch: `schedule ${fetch.hash.slice(0, 8)} from ${fetch.addr}: ${error}` },
    phase: {
      ...phase,
      fetches: phase.fetches.filter((each) => each.request !== request),
      resting: { ...phase.resting, [fetch.addr]: env.nowMs + restMs(env) },
    },
  };
}
