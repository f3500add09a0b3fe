// Decides when to read and change the records of each name.

import { backoffMs } from '../../../base/backoff.ts';
import { errorText } from '../../../base/error-text.ts';
import type { RouterView } from '../api.ts';
import { cachedRecords, ownedRecords } from '../records.ts';
import { type Change, changesAddresses, checkScope, type DnsRecord, mayAdd } from './plan.ts';
import { healthAfter, unknownHealth } from './router-health.ts';
import type { OtherSites } from './site-watch.ts';
import {
  changeFor,
  choiceIn,
  type Env,
  isCurrent,
  lists,
  type Name,
  type State,
  stanceFor,
  withSettings,
} from './state.ts';

export type Event =
  | {
      readonly kind: 'survey';
      readonly routers: readonly RouterView[];
      readonly lost: readonly string[];
      readonly others: OtherSites;
    }
  | { readonly kind: 'tick' }
  | { readonly kind: 'listed'; readonly id: number; readonly records: readonly DnsRecord[] }
  | { readonly kind: 'stored'; readonly id: number }
  | { readonly kind: 'failed'; readonly id: number; readonly problem: string };

export type Request =
  /** Writes the change, if there is one, and then lists the name. */
  | { readonly kind: 'list'; readonly entry: Name; readonly change: Change | null }
  | { readonly kind: 'store'; readonly entry: Name; readonly records: Readonly<Record<string, number>> };
type Effect = Request | { readonly kind: 'log'; readonly line: string };
type Next = readonly [Name, ...Effect[]];

/** Somebody may change the records by hand. */
const auditMs = 60_000;
/** A site that is cut off from this one may remove its addresses. Cloudflare allows four requests a second. */
const doubtfulAuditMs = 15_000;
const sparedMs = 600_000;
const retries = { firstMs: 2_000, maxMs: 30_000 };

export function step(before: State, event: Event, env: Env): { state: State; effects: readonly Effect[] } {
  let state = withSettings(before, env.shared);
  const all = state.names.map((entry) => stepName(state, entry, event, env));
  if (event.kind === 'survey') {
    const { routers, lost, others } = event;
    const healthByHost = routers.map(({ hostname, readiness }) => {
      const seen = { readiness, isLost: lost.includes(hostname) };
      return [hostname, healthAfter(before.healthByHost.get(hostname) ?? unknownHealth, seen, env.nowMs)] as const;
    });
    state = { ...state, routers, others, healthByHost: new Map(healthByHost) };
  }
  return { state: { ...state, names: all.map(([entry]) => entry) }, effects: all.flatMap(([, ...effects]) => effects) };
}

function stepName(state: State, entry: Name, event: Event, env: Env): Next {
  if ('id' in event && event.id !== entry.id) return [entry];
  switch (event.kind) {
    case 'survey': {
      const { isDoubtful, reported } = event.others;
      const hasNews = isDoubtful !== state.others.isDoubtful || reported.join() !== state.others.reported.join();
      const dueAtMs = hasNews && entry.problem === null ? 0 : entry.dueAtMs;
      return [{ ...entry, dueAtMs, sparedUntil: isDoubtful ? entry.sparedUntil : 0 }];
    }
    case 'tick': {
      // The active site enters the name at any moment, and this one should then leave it.
      const isLeaving = env.stanceOf(entry.name) === 'withdrawn' && changeFor(state, entry, env).wanted.length > 0;
      const isDue =
        env.nowMs >= entry.dueAtMs || (entry.problem === null && (isLeaving || !isCurrent(state, entry, env)));
      return isDue && entry.attempt === null ? list(entry, false, null) : [entry];
    }
    case 'listed':
      return noteListing(state, entry, event.records, env);
    case 'stored':
      return proceed(state, entry, env);
    case 'failed':
      return finish(state, entry, event.problem, env);
  }
}

function list(entry: Name, isRepeat: boolean, change: Change | null): Next {
  return [
    { ...entry, attempt: { isRepeat, written: change } },
    { kind: 'list', entry, change },
  ];
}

/** Whether a site that is not heard has put its address back, or has removed one that serves here. */
function isContested(state: State, { unheard, records }: Name, listed: readonly DnsRecord[]): boolean {
  return (
    state.others.unheard.some((ip) => unheard.includes(ip) && !lists(records, ip) && lists(listed, ip)) ||
    (state.others.isDoubtful && choiceIn(state).serving.some((ip) => lists(records, ip) && !lists(listed, ip)))
  );
}

function noteListing(state: State, former: Name, listed: readonly DnsRecord[], env: Env): Next {
  const expiryOf = (all: readonly DnsRecord[]): number =>
    env.nowMs + 1000 * Math.max(0, ...all.map(({ ttl }) => ttl ?? 0));
  const before = (former.records ?? []).map(({ address }) => address);
  const expiry = expiryOf(former.records ?? []);
  const gone = before.filter((ip) => !lists(listed, ip)).map((ip) => [ip, expiry] as const);
  const entry: Name = {
    ...former,
    records: listed,
    unheard: state.others.unheard,
    cachedUntil: new Map([...former.cachedUntil, ...gone]),
    ...(former.records === null && { earlierUntil: expiryOf(listed) }),
    ...(isContested(state, former, listed) && { sparedUntil: env.nowMs + sparedMs }),
  };
  // The next host on duty cannot see that the TTL was longer.
  const longer = (expiry > expiryOf(listed) + 1000 ? before : [])
    .filter((ip) => expiry > (env.shared.cachedUntil.get(ip) ?? 0))
    .map((ip) => [cachedRecords.key(ip), expiry]);
  if (longer.length === 0) return proceed(state, entry, env);
  return [entry, { kind: 'store', entry, records: Object.fromEntries(longer) }];
}

function proceed(state: State, entry: Name, env: Env): Next {
  const { isRepeat = false, written } = entry.attempt ?? {};
  const change = changeFor(state, entry, env);
  if (written) {
    const listed = entry.records?.map(({ address }) => address).join(', ');
    const isListed = ({ address }: DnsRecord): boolean => lists(entry.records, address);
    if (!written.added.every(isListed) || written.removed.some(isListed))
      return finish(state, entry, `the provider has accepted a change, but lists ${listed || 'no address'}`, env);
    // Another site may have removed the addresses of this one at the same moment.
    const next = !isRepeat && changesAddresses(change) ? list(entry, true, null) : finish(state, entry, null, env);
    return changesAddresses(written) ? [...next, { kind: 'log', line: `${entry.name} points to ${listed}` }] : next;
  }
  try {
    if (mayAdd(stanceFor(state, entry, env))) checkScope(entry.name, entry.records ?? [], choiceIn(state));
  } catch (error) {
    return finish(state, entry, errorText(error), env);
  }
  const isNeeded = changesAddresses(change) || change.retimed.length > 0;
  return isNeeded && env.hasDuty ? list(entry, isRepeat, change) : finish(state, entry, null, env);
}

function finish({ others }: State, entry: Name, problem: string | null, { nowMs }: Env): Next {
  const failures = problem === null ? 0 : entry.failures + 1;
  const pauseMs = failures > 0 ? backoffMs(retries, failures) : others.isDoubtful ? doubtfulAuditMs : auditMs;
  const next = { ...entry, problem, failures, attempt: null, dueAtMs: nowMs + pauseMs };
  if (problem === null || problem === entry.problem) return [next];
  return [next, { kind: 'log', line: `${entry.name}: ${problem}` }];
}

/** The shared records to change. An address stays owned until no name lists it, because its host may be gone by then. */
export function ownerChanges(state: State, env: Env): readonly (readonly [string, string | null])[] {
  const recorded = env.shared.owned;
  const present = new Map(
    state.routers.flatMap(({ hostname, addresses }) => addresses.map((ip) => [ip, hostname] as const)),
  );
  const mayBeListed = (ip: string): boolean =>
    state.names.some((each) => each.attempt !== null || !isCurrent(state, each, env) || lists(each.records, ip));
  return [
    ...[...present].filter(([ip, hostname]) => recorded.get(ip) !== hostname),
    ...[...recorded.keys()].filter((ip) => !present.has(ip) && !mayBeListed(ip)).map((ip) => [ip, null] as const),
  ].map(([ip, owner]) => [ownedRecords.key(ip), owner]);
}
