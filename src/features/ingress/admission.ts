// Decides whether an address may float. A wrong one could take the traffic of a gateway or of another machine.
import { type Advice, advice, adviceText, command, stellwerk } from '../../base/advice.ts';
import type { FloatingObstacle } from '../../lithos/floating/api.ts';
import type { RouterView } from './api.ts';
import type { AddressTrial } from './messages.ts';
import { type BlockedPath, blockedText } from './vrrp-paths.ts';

export const hookPath = '/etc/lithos/floating/hook';

export type ObstacleCode = FloatingObstacle['kind'] | NonNullable<FloatingObstacle['cause']>;

export const vrrpFix: Advice = advice`For ufw and firewalld, run as root on each router: ${stellwerk('setup')}. In another firewall, allow IP protocol 112 between the routers. Some providers have no such rule, such as Hetzner Cloud and DigitalOcean. There, replace their firewall with ufw on the hosts, or use DNS that follows instead of the address (docs/reference/ingress.md)`;

export function obstacleFix(kind: ObstacleCode): Advice {
  switch (kind) {
    case 'no-vrrp':
      return vrrpFix;
    case 'unannounced':
      return advice`It waits until that host answers or is lost. See: ${stellwerk('status')}`;
    case 'no-keepalived':
      return advice`Run there: ${command('apt-get', 'install', 'keepalived')} && ${stellwerk('setup')}`;
    case 'not-set-up':
      return advice`Run there: ${stellwerk('setup')}`;
    case 'no-interface':
      return 'Check its network. Hosts behind a NAT cannot share an address, and need DNS that follows (docs/reference/ingress.md)';
    case 'failed':
      return advice`See there: ${command('journalctl', '--unit', 'lithos-tree')}`;
  }
}

export interface Candidate extends Pick<RouterView, 'hostname' | 'floating' | 'known'> {
  readonly trial: AddressTrial | null;
}

/** Null: it may. */
export function whyNotFloating(
  ip: string,
  routers: readonly Candidate[],
  force: boolean,
  blocked: readonly BlockedPath[] = [],
): string | null {
  const namesOf = (isMeant: (router: Candidate) => boolean): string =>
    routers.flatMap((router) => (isMeant(router) ? router.hostname : [])).join(', ');
  if (routers.length === 0) return 'no host has a router';
  const owners = namesOf(({ known, trial }) => trial === 'own' || known.includes(ip));
  if (owners !== '')
    return `${ip} is an address of ${owners}. Choose an unused one, or remove it from the network configuration there`;
  if (force) return null;
  const anyway = 'If you are sure, add --force';
  const silent = namesOf(({ trial, floating }) => trial === null || floating === null);
  if (silent !== '')
    return `the agent or the supervisor of ${silent} does not answer, so it would not take the address. ${anyway}`;
  // An obstacle with a cause is the result of an earlier test of the paths.
  const obstacle = routers.map(({ floating }) => floating?.obstacle).find((each) => each && each.cause === undefined);
  if (obstacle) {
    const hosts = namesOf(({ floating }) => floating?.obstacle?.kind === obstacle.kind);
    return `${hosts} cannot take an address: ${obstacle.text}. ${adviceText(obstacleFix(obstacle.kind))}`;
  }
  if (routers.some(({ trial }) => trial === 'taken'))
    return `another machine answers for ${ip}, or the network answers for all addresses. ${anyway}`;
  const unreached = namesOf(({ trial, floating }) => trial === 'routed' && !floating?.hasHook);
  if (unreached !== '')
    return `${ip} is in no network of ${unreached}, so a provider must route it to the host that has it. That needs the hook ${hookPath} there (docs/reference/ingress.md). ${anyway}`;
  if (blocked.length === 0) return null;
  return `${blockedText(blocked)}, so the routers cannot agree on one holder. ${adviceText(vrrpFix)}`;
}
