// Decides what still leads visitors to a drained host.

import { formatDuration } from '../../base/durations.ts';
import { handicapOf } from '../../lithos/floating/handicap.ts';
import { hookDelay, type IngressView, type RouterView } from './api.ts';

export const noKeeperText = 'No host says that it keeps DNS';

/** The web UI imports this file, so it cannot use node:net. */
const isIPv4 = (ip: string): boolean => !ip.includes(':');

export interface Way {
  /** A floating address, or `DNS`. */
  readonly way: string;
  /** What is not done yet, as a sentence without its full stop. */
  readonly pending: string;
  /** Waiting does not help, because no other router can take the visitors. */
  readonly stays: boolean;
  /** Only the caches of resolvers are left. */
  readonly cachedMs?: number;
}

/** The other routers at which visitors reach a floating address as well as at `own`. */
export function takersOf(address: string, own: RouterView, routers: readonly RouterView[]): readonly RouterView[] {
  const handicap = ({ floating }: RouterView): number => (floating === null ? 0 : handicapOf(floating, address));
  return routers.filter(
    (each) =>
      each !== own &&
      each.readiness === 'ready' &&
      !each.floating?.obstacle &&
      (own.floating === null || handicap(each) <= handicap(own)),
  );
}

/** Whether no other ready router has an address that can replace those of `own` in DNS. */
export function staysInDns(own: RouterView, routers: readonly RouterView[]): boolean {
  const others = routers.flatMap((each) => (each !== own && each.readiness === 'ready' ? each.addresses : []));
  return !others.some((ip) => isIPv4(ip) || !own.addresses.some(isIPv4));
}

export function addressesOn(host: string, { routers, addresses }: IngressView): readonly Way[] {
  const own = routers.find(({ hostname }) => hostname === host);
  if (own === undefined) return [];
  return addresses.flatMap((way) => {
    const holder = routers.find((each) => each !== own && each.holds?.includes(way));
    // A router that does not answer has given the address up.
    if (own.holds?.includes(way) ?? (holder === undefined && own.readiness !== 'down')) {
      const stays = takersOf(way, own, routers).length === 0;
      const rest = stays
        ? `stays on ${host}, because no other ready router can take it`
        : `${own.holds ? 'is' : 'may be'} still on ${host}`;
      return { way, stays, pending: `${way} ${rest}` };
    }
    const delay = holder && hookDelay(holder, way);
    return delay
      ? {
          way,
          stays: false,
          pending: `The provider may still route ${way} to ${host}, because the hook on ${holder.hostname} ${delay}`,
        }
      : [];
  });
}

export function namesOn(host: string, { routers, providers, dns }: IngressView): readonly Way[] {
  const own = routers.find(({ hostname }) => hostname === host);
  if (providers.length === 0 || own === undefined) return [];
  const way = 'DNS';
  if (dns === null) return [{ way, stays: false, pending: noKeeperText }];
  const cachedMs = dns.cachedMs[host];
  if (cachedMs === 0) return [];
  if (cachedMs !== undefined)
    return [
      {
        way,
        stays: false,
        cachedMs,
        pending: `Resolvers may send traffic to ${host} for another ${formatDuration(cachedMs)}`,
      },
    ];
  const stays = staysInDns(own, routers);
  const problem = dns.names.find((each) => each.problem !== null)?.problem;
  const reason = stays ? ', because no other router is ready' : problem ? `: ${problem}` : '';
  return [{ way, stays, pending: `DNS still points to ${host}${reason}` }];
}

export function removedRouterLines({ addresses, routers }: IngressView, mayRun: boolean): readonly string[] {
  if (addresses.length === 0) return [];
  const listed = addresses.join(', ');
  return [
    mayRun
      ? `Until it is switched off or its agent runs, it can keep or take ${listed}, and with that the visitors.`
      : `It was a router for ${listed}. If it runs or starts again without learning of its removal, it can still attract traffic. Delete the server, or erase its disk.`,
    ...(routers.some(({ floating }) => floating?.hasHook)
      ? ['If its hook has credentials for the provider, replace them on the other routers and revoke them.']
      : []),
  ];
}
