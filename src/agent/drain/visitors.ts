// The steps of a drain that lead visitors away from the host.

import { call } from '../../client/call.ts';
import { clockOf } from '../../client/clock.ts';
import { holdersOf, type IngressView } from '../../features/ingress/api.ts';
import { addressesOn, namesOn, removedRouterLines, type Way } from '../../features/ingress/leaving.ts';
import type { Drain } from './context.ts';

const askEveryMs = 1_000;
/** A router may fail a single probe, and must not end the wait by that. */
const doubtMs = 5_000;

/** Null: the cluster has neither floating addresses nor names. */
async function usedView({ cluster }: Pick<Drain, 'cluster'>): Promise<IngressView | null> {
  const view = await call(cluster, 'GET /v1/ingress', { query: { 'if-used': true } });
  return view.routers.length ? view : null;
}

/** Returns the last view, when nothing is left that waiting could change in time. */
async function follow(
  drain: Drain,
  first: IngressView,
  waysOf: (view: IngressView) => readonly Way[],
): Promise<IngressView> {
  const clock = clockOf(drain.cluster);
  const endMs = clock.nowMs() + drain.deadlineMs;
  let [view, hopeMs] = [first, clock.nowMs()];
  for (;;) {
    const ways = waysOf(view).filter(({ cachedMs = 0 }) => clock.nowMs() + cachedMs < endMs);
    if (ways.some(({ stays }) => !stays)) hopeMs = clock.nowMs();
    if (ways.length === 0 || view.routers.length === 1 || clock.nowMs() - hopeMs > doubtMs) return view;
    drain.progress({ text: ways.map(({ pending }) => pending).join('\n') });
    await clock.sleep(askEveryMs);
    const next = await usedView(drain);
    if (next === null) return { ...view, addresses: [], providers: [] };
    view = next;
  }
}

/** For a removed router. It learns of its removal only through its agent, and not at all after a change of the keys. */
export async function keptAddressLines(drain: Pick<Drain, 'cluster'>, mayRun: boolean): Promise<readonly string[]> {
  const view = await usedView(drain).catch(() => null);
  return view === null ? [] : removedRouterLines(view, mayRun);
}

/** Returns whether the cluster uses ingress. */
export async function moveAddresses(drain: Drain): Promise<boolean> {
  const { host } = drain;
  const first = await usedView(drain);
  if (first === null) return false;
  if (addressesOn(host, first).length > 0) await drain.step('Moving floating addresses');
  const { routers } = await follow(drain, first, (view) => addressesOn(host, view));
  for (const ip of first.addresses.filter((each) => holdersOf(first.routers, each).includes(host))) {
    const holders = holdersOf(routers, ip);
    if (holders.length > 0 && !holders.includes(host))
      drain.print({ host, ingress: ip }, `${ip} has moved to ${holders.join(', ')}.`);
  }
  return true;
}

/** Waits for DNS and its TTL, and returns what still leads visitors to the host. */
export async function awaitVisitors(drain: Drain): Promise<readonly Way[]> {
  const { host } = drain;
  const first = await usedView(drain);
  if (first === null) return [];
  await drain.step('Routing traffic to other hosts');
  let isAnnounced = false;
  const last = await follow(drain, first, (view) => {
    const ways = namesOn(host, view);
    const cached = ways.find(({ cachedMs = drain.deadlineMs }) => cachedMs < drain.deadlineMs);
    if (cached && !isAnnounced)
      drain.print({ host, ingress: cached.way }, `${host} has left DNS. ${cached.pending}; waiting for that.`);
    isAnnounced ||= cached !== undefined;
    return ways;
  });
  return [...addressesOn(host, last), ...namesOn(host, last)];
}
