// Decides what still leads visitors to a drained host.
import { isIPv4 } from 'node:net';
import { holdersOf, type IngressView, type RouterView } from '../../../apps/ingress/api.ts';
import { formatDuration } from '../../../base/quantities.ts';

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

export function addressesOn(host: string, { routers, addresses }: IngressView): readonly Way[] {
  const isAble = ({ hostname, readiness, floating }: RouterView): boolean =>
    hostname !== host && readiness === 'ready' && !floating?.obstacle;
  const stays = !routers.some(isAble);
  return addresses.flatMap((ip) => {
    if (holdersOf(routers, ip).includes(host))
      return {
        way: ip,
        stays,
        pending: `${ip} ${stays ? `stays on ${host}, because no other ready router can take it` : `is still on ${host}`}`,
      };
    const failing = routers.find(({ floating }) => floating?.hookFailures[ip] !== undefined)?.hostname;
    const pending = `The provider may still route ${ip} to ${host}, because the hook fails on ${failing}`;
    return failing === undefined ? [] : { way: ip, stays: false, pending };
  });
}

export function namesOn(host: string, { routers, providers, dns }: IngressView): readonly Way[] {
  const own = routers.find(({ hostname }) => hostname === host)?.addresses;
  if (providers.length === 0 || own === undefined) return [];
  const way = 'DNS';
  if (dns === null) return [{ way, stays: false, pending: 'No host keeps DNS, because the cluster has no leader' }];
  const cachedMs = dns.cachedMs[host];
  if (cachedMs === 0) return [];
  if (cachedMs !== undefined)
    return [
      {
        way,
        stays: false,
        cachedMs,
        pending: `Resolvers may lead visitors to ${host} for another ${formatDuration(cachedMs)}`,
      },
    ];
  const others = routers.flatMap(({ hostname, readiness, addresses }) =>
    hostname !== host && readiness === 'ready' ? addresses : [],
  );
  const stays = !others.some((ip) => isIPv4(ip) || !own.some((each) => isIPv4(each)));
  const problem = dns.names.find((each) => each.problem !== null)?.problem;
  const reason = stays ? ', because no other router is ready' : problem ? `: ${problem}` : '';
  return [{ way, stays, pending: `DNS still leads to ${host}${reason}` }];
}
