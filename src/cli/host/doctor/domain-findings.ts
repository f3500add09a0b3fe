// Judges whether the visitors of each domain would survive the loss of a host.

import { wildcardsOf } from '../../../apps/model/domain-names.ts';
import { cloudflare } from '../../../apps/setup/cloudflare.ts';
import { type Advice, advice, adviceText, stellwerk } from '../../../base/advice.ts';
import { groupBy } from '../../../base/group-by.ts';
import type { IngressView } from '../../../features/ingress/api.ts';
import type { Finding } from './finding.ts';

export interface Lookup {
  readonly domain: string;
  readonly addresses: readonly string[];
  /** Those that no host has, but at which a router of this cluster has answered. */
  readonly proxies: readonly string[];
  /** Those that no host has, and to which this host has no route. */
  readonly unasked?: readonly string[];
  /** Why DNS has given no answer. */
  readonly failure?: string;
}

type View = Pick<IngressView, 'routers' | 'addresses' | 'providers'>;

export interface Verdict extends Pick<Finding, 'required'> {
  readonly text: string;
  /** Absent: all is well. */
  readonly fix?: Advice;
}

const maxNamed = 3;
const floatOrFollow = advice`use a floating address or DNS that follows the routers: ${stellwerk('ingress', '--help')}`;

export function isKnown(ip: string, { routers, addresses }: View): boolean {
  return addresses.includes(ip) || routers.some(({ known }) => known.includes(ip));
}

/** Where a name should lead. The addresses of the hosts would take its visitors past a proxy. */
function pointing(lookups: readonly Lookup[], view: View, trusted: readonly string[]): string {
  const proxied = lookups.find(({ proxies }) => proxies.length > 0);
  if (proxied !== undefined) return `give it the DNS records of ${proxied.domain}, which point to a proxy or NAT`;
  if (trusted.some((each) => each !== cloudflare)) return 'point it to the proxy or load balancer before the routers';
  const targets = view.addresses.length > 0 ? view.addresses : view.routers.flatMap((each) => each.addresses);
  return `point it to ${targets.join(', ')}${trusted.length > 0 ? ', as a proxied record at Cloudflare' : ''}`;
}

function verdictOf({ domain, addresses, proxies, unasked = [], failure }: Lookup, view: View, point: string): Verdict {
  if (failure !== undefined)
    return { text: `not checked, because DNS does not answer (${failure})`, fix: 'check /etc/resolv.conf' };
  const isManaged = view.providers.some(({ names }) =>
    [domain, ...wildcardsOf(domain)].some((each) => names.includes(each)),
  );
  if (addresses.length === 0)
    return {
      text: 'points to no host, because DNS has no address for it',
      fix: isManaged ? advice`see ${stellwerk('ingress')}` : point,
    };
  // A host without IPv6 cannot ask the second address of a CDN.
  const strays = addresses.filter(
    (ip) => !isKnown(ip, view) && !proxies.includes(ip) && !(proxies.length > 0 && unasked.includes(ip)),
  );
  if (strays.length > 0 && strays.every((ip) => unasked.includes(ip)))
    return {
      text: `points to ${strays.join(', ')}, which no host has, and which this host cannot reach`,
      fix: `unless that is your proxy, ${point}`,
    };
  if (strays.length > 0) {
    const where = `${strays.join(', ')}, where no router of this cluster has answered`;
    const unless = advice`. If a NAT forwards that address to a host, say so: ${stellwerk('ingress', 'router', 'HOST', 'IP')}`;
    return strays.length === addresses.length
      ? { text: `points to no host, but to ${where}`, fix: [`unless that is your proxy, ${point}`, unless] }
      : { text: `also points to ${where}`, fix: ['unless that is your proxy, delete that record', unless] };
  }
  const hosts = view.routers
    .filter(({ known }) => known.some((ip) => addresses.includes(ip)))
    .map(({ hostname }) => hostname);
  if (hosts.length === 0) {
    if (proxies.length === 0) return { text: `points to the floating address ${addresses.join(', ')}` };
    return {
      text: `reaches the cluster through a proxy or NAT at ${proxies.join(', ')}; how many hosts that uses is not checked`,
    };
  }
  if (view.routers.length === 1) return { text: `points to ${hosts}` };
  // A record of its own hides the wildcard that follows, and may list a router that the wildcard has dropped.
  const isStale = view.routers.some(({ hostname, readiness }) => hosts.includes(hostname) !== (readiness === 'ready'));
  if (isManaged && !isStale) return { text: `follows the ready routers: ${hosts.join(', ')}` };
  const fix = isManaged
    ? advice`wait for the TTL, and see ${stellwerk('ingress')}. Delete any record that hides a wildcard of that list`
    : view.addresses.length > 0
      ? `point it only to ${view.addresses.join(', ')}`
      : floatOrFollow;
  if (hosts.length === 1 && addresses.every((ip) => !view.addresses.includes(ip) && !proxies.includes(ip)))
    return { text: `points only to ${hosts}, one of ${view.routers.length} routers, so it fails with that host`, fix };
  return { text: `points to ${hosts.join(', ')}, also while one of them is down`, fix };
}

/** `trusted` has the values of `--trusted-proxy`. */
export function domainFindings(
  lookups: readonly Lookup[],
  view: View,
  trusted: readonly string[] = [],
): readonly Finding[] {
  const point = pointing(lookups, view, trusted);
  const judged = lookups.map((lookup) => ({ domain: lookup.domain, ...verdictOf(lookup, view, point) }));
  return groupedFindings('domain', judged);
}

/** Domains with the same verdict share a line. */
export function groupedFindings(
  feature: string,
  judged: readonly (Verdict & { readonly domain: string })[],
): readonly Finding[] {
  return [...groupBy(judged, ({ text, fix }) => JSON.stringify([text, fix])).values()].map((same) => {
    const { text, fix, required } = same[0] as Verdict;
    const names = same
      .slice(0, maxNamed)
      .map(({ domain }) => domain)
      .join(', ');
    const more = same.length > maxNamed ? ` and ${same.length - maxNamed} more` : '';
    return {
      feature,
      available: fix === undefined,
      detail: `${names}${more}: ${text}`,
      ...(fix !== undefined && { fix: adviceText(fix) }),
      ...(required && { required }),
    };
  });
}
