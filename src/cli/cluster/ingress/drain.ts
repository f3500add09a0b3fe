// The steps of a drain that lead visitors away from the host.
import { setTimeout as sleep } from 'node:timers/promises';
import { holdersOf, type IngressView, ingressPath } from '../../../apps/ingress/api.ts';
import { accepted } from '../../../client/agent.ts';
import { lackIn } from '../../../client/capabilities.ts';
import type { Session } from '../../remote/session.ts';
import { addressesOn, namesOn, removedRouterLines, type Way } from './leaving.ts';

const askEveryMs = 1_000;
/** A router may fail a single probe, and must not end the wait by that. */
const doubtMs = 5_000;

/** Null: the cluster has neither floating addresses nor names. */
async function usedView({ cluster }: Pick<Session, 'cluster'>): Promise<IngressView | null> {
  const reply = await cluster.get(`${ingressPath}?if-used`);
  const view = lackIn(reply, 'ingress') === null ? (accepted(reply) as IngressView) : null;
  return view?.routers.length ? view : null;
}

/** Returns the last view, when nothing is left that waiting could change in time. */
async function follow(
  session: Session,
  first: IngressView,
  deadline: number,
  waysOf: (view: IngressView) => readonly Way[],
): Promise<IngressView> {
  const endMs = performance.now() + deadline;
  let [view, hopeMs] = [first, performance.now()];
  for (;;) {
    const ways = waysOf(view).filter(({ cachedMs = 0 }) => performance.now() + cachedMs < endMs);
    if (ways.some(({ stays }) => !stays)) hopeMs = performance.now();
    if (ways.length === 0 || view.routers.length === 1 || performance.now() - hopeMs > doubtMs) return view;
    await sleep(askEveryMs);
    const next = await usedView(session);
    if (next === null) return { ...view, addresses: [], providers: [] };
    view = next;
  }
}

/** For a removed router. It learns of its removal only through its agent, and not at all after a change of the keys. */
export async function keptAddressLines(session: Pick<Session, 'cluster'>, mayRun: boolean): Promise<readonly string[]> {
  const view = await usedView(session).catch(() => null);
  return view === null ? [] : removedRouterLines(view, mayRun);
}

/** Returns whether the cluster uses ingress. */
export async function moveAddresses(session: Session, host: string, deadline: number): Promise<boolean> {
  const first = await usedView(session);
  if (first === null) return false;
  const { routers } = await follow(session, first, deadline, (view) => addressesOn(host, view));
  for (const ip of first.addresses.filter((each) => holdersOf(first.routers, each).includes(host))) {
    const holders = holdersOf(routers, ip);
    if (holders.length > 0 && !holders.includes(host))
      session.print({ host, ingress: ip }, `${ip} has moved to ${holders.join(', ')}.`);
  }
  return true;
}

/** Waits for DNS and its TTL, and returns what still leads visitors to the host. */
export async function awaitVisitors(session: Session, host: string, deadline: number): Promise<readonly Way[]> {
  const first = await usedView(session);
  if (first === null) return [];
  let isAnnounced = false;
  const last = await follow(session, first, deadline, (view) => {
    const ways = namesOn(host, view);
    const cached = ways.find(({ cachedMs = deadline }) => cachedMs < deadline);
    if (cached && !isAnnounced)
      session.print({ host, ingress: cached.way }, `${host} has left DNS. ${cached.pending}; waiting for that.`);
    isAnnounced ||= cached !== undefined;
    return ways;
  });
  return [...addressesOn(host, last), ...namesOn(host, last)];
}
