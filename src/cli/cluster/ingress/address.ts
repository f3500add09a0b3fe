import { isIP } from 'node:net';
import { holdersOf, type IngressView, ingressPath } from '../../../apps/ingress/api.ts';
import { offered } from '../../../client/capabilities.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { plainIp } from '../../../cluster/wire/ips.ts';
import { progressLine } from '../../../terminal/progress-line.ts';
import { changeMs } from '../../apps/orders.ts';
import { inSteps } from '../../remote/interrupt.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { poll } from '../../remote/watch.ts';
import { ingressView, troubleLines } from './view.ts';

export interface AddressOptions extends WaitOptions {
  readonly force: boolean;
  readonly remove: boolean;
}

/** By then a host that hears no advertisement has taken the address too, and a quick hook has ended. */
const settleMs = 4_000;

export async function setAddress(
  session: Session,
  given: string,
  { force, remove, deadline }: AddressOptions,
): Promise<number> {
  if (isIP(given) === 0 || given.includes('%'))
    throw new UsageError(`${given} is no IP address; give one without a prefix`);
  const ip = plainIp(given);
  offered(
    await session.cluster.post(`${ingressPath}/address`, { ip, force, remove }, { timeoutMs: changeMs }),
    'ingress',
  );
  return inSteps('The change is stored. See: stellwerk ingress', () =>
    (remove ? awaitRelease : awaitHolder)(session, ip, deadline),
  );
}

async function awaitHolder({ cluster, print }: Session, ip: string, deadline: number): Promise<number> {
  const progress = progressLine(process.stderr);
  progress.show(`waiting until one router has ${ip}`);
  const isFine = ({ routers }: IngressView): boolean =>
    holdersOf(routers, ip).length === 1 && routers.every(({ floating }) => floating?.hookFailures[ip] === undefined);
  let since = { state: '', ms: 0 };
  const view = await poll(
    deadline,
    () => ingressView(cluster),
    (now) => {
      const state = `${holdersOf(now.routers, ip)} ${isFine(now)}`;
      if (state !== since.state) since = { state, ms: performance.now() };
      // A lasting fault needs no waiting for the deadline.
      return holdersOf(now.routers, ip).length > 0 && performance.now() - since.ms >= settleMs;
    },
  ).finally(progress.clear);
  const holders = holdersOf(view.routers, ip);
  const outcome = isFine(view)
    ? `${holders} has ${ip}. Point the domains of your apps to it.`
    : `${ip} is stored as a floating address.`;
  print({ ip, holders }, outcome, ...troubleLines({ ...view, addresses: [ip], providers: [], dns: null }));
  return isFine(view) ? exits.fine : exits.partly;
}

async function awaitRelease({ cluster, print }: Session, ip: string, deadline: number): Promise<number> {
  // It is no floating address any more, so the hosts report it among their own.
  const keepersOf = ({ routers }: IngressView): readonly string[] =>
    routers.filter(({ known, holds }) => known.includes(ip) || holds?.includes(ip)).map(({ hostname }) => hostname);
  const view = await poll(
    deadline,
    () => ingressView(cluster),
    (now) => keepersOf(now).length === 0,
  );
  const keepers = keepersOf(view);
  const silent = view.routers.filter(({ holds }) => holds === null).map(({ hostname }) => hostname);
  const rest = [
    ...(keepers.length === 0 ? [] : [`${keepers.join(', ')} still has it. See there: systemctl status lithos-tree`]),
    ...(silent.length === 0 ? [] : [`${silent.join(', ')} can have or take it until the agent there runs.`]),
  ];
  print({ ip, removed: true, holders: keepers, silent }, `${ip} is no floating address any more.`, ...rest);
  return rest.length === 0 ? exits.fine : exits.partly;
}
