import { isIP } from 'node:net';
import { changeMs } from '../../../cli/apps/orders.ts';
import { inSteps } from '../../../cli/remote/interrupt.ts';
import type { WaitOptions } from '../../../cli/remote/options.ts';
import type { Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { plainIp } from '../../../cluster/wire/ips.ts';
import { progressLine } from '../../../terminal/progress-line.ts';
import { holdersOf, hookDelay, type IngressView } from '../api.ts';
import { ingressView, troubleLines } from './view.ts';

export interface AddressOptions extends WaitOptions {
  readonly force: boolean;
  readonly remove: boolean;
}

/** By then a host that hears no advertisement has taken the address too. */
const settleMs = 4_000;

export async function setAddress(
  session: Session,
  given: string,
  { force, remove, deadline }: AddressOptions,
): Promise<number> {
  if (isIP(given) === 0 || given.includes('%'))
    throw new UsageError(`${given} is no IP address; give one without a prefix`);
  const ip = plainIp(given);
  await call(session.cluster, 'POST /v1/ingress/address', { body: { ip, force, remove }, timeoutMs: changeMs });
  return inSteps('The change is stored. See: stellwerk ingress', () =>
    (remove ? awaitRelease : awaitHolder)(session, ip, deadline),
  );
}

async function awaitHolder({ cluster, print }: Session, ip: string, deadline: number): Promise<number> {
  const progress = progressLine(process.stderr);
  progress.show(`waiting until one router has ${ip}`);
  const isFine = ({ routers }: IngressView): boolean =>
    holdersOf(routers, ip).length === 1 &&
    routers.every((each) => !each.holds?.includes(ip) || hookDelay(each, ip) === null);
  const isCalling = ({ routers }: IngressView): boolean =>
    routers.some(
      ({ holds, floating }) => holds?.includes(ip) && floating?.hasHook && floating.hookResults[ip] === undefined,
    );
  let since = { state: '', ms: 0 };
  const view = await poll(
    clockOf(cluster),
    deadline,
    () => ingressView(cluster),
    (now) => {
      const state = `${holdersOf(now.routers, ip)} ${isFine(now)}`;
      if (state !== since.state) since = { state, ms: performance.now() };
      // A lasting fault needs no waiting for the deadline.
      return holdersOf(now.routers, ip).length > 0 && !isCalling(now) && performance.now() - since.ms >= settleMs;
    },
  ).finally(progress.clear);
  const holders = holdersOf(view.routers, ip);
  const outcome = isFine(view)
    ? `${holders} has ${ip}. Point the domains of your apps to it.`
    : `${ip} is stored as a floating address${isCalling(view) ? ', but the hook has not ended yet' : ''}.`;
  print({ ip, holders }, outcome, ...troubleLines({ ...view, addresses: [ip], providers: [], dns: null }));
  return isFine(view) ? exits.fine : exits.partly;
}

async function awaitRelease({ cluster, print }: Session, ip: string, deadline: number): Promise<number> {
  const view = await poll(
    clockOf(cluster),
    deadline,
    () => ingressView(cluster),
    (now) => holdersOf(now.routers, ip).length === 0,
  );
  const keepers = holdersOf(view.routers, ip);
  const silent = view.routers.filter(({ holds }) => holds === null).map(({ hostname }) => hostname);
  const rest = [
    ...(keepers.length === 0 ? [] : [`${keepers.join(', ')} still has it. See there: systemctl status lithos-tree`]),
    ...(silent.length === 0 ? [] : [`${silent.join(', ')} can have or take it until the agent there runs.`]),
  ];
  print({ ip, removed: true, holders: keepers, silent }, `${ip} is no floating address any more.`, ...rest);
  return rest.length === 0 ? exits.fine : exits.partly;
}
