// Judges what the router makes of a request that has come through the proxies of a domain.

import { scopeOf } from '../../../apps/model/address-scope.ts';
import { cloudflare } from '../../../apps/setup/cloudflare.ts';
import { isInNetworks } from '../../../base/address.ts';
import { advice, stellwerk } from '../../../base/advice.ts';
import { groupedFindings, type Verdict } from './domain-findings.ts';
import type { Finding } from './finding.ts';

/** A request of this host, which has sent no X-Forwarded-For. */
export interface Visit {
  readonly domain: string;
  /** Where the request went. */
  readonly address: string;
  readonly isHttps: boolean;
  /** The answer has a header of Cloudflare. */
  readonly isViaCloudflare: boolean;
  /** The rest is the view of the router. */
  readonly client: string;
  /** The first address of X-Forwarded-For. Null: no proxy has sent that header. */
  readonly claimed: string | null;
  readonly isSenderTrusted: boolean;
  readonly seemsHttps: boolean;
  /** It redirects http to https for this domain. */
  readonly redirects: boolean;
}

export interface ProxyFacts {
  /** The addresses of this host and of the routers. */
  readonly own: readonly string[];
  /** The values of `--trusted-proxy`. */
  readonly trusted: readonly string[];
  /** The networks of Cloudflare, as this host knows them. */
  readonly edge: readonly string[];
}

const alike = 'so allow, rate-limit and the logs take all visitors for that proxy';

function clientVerdict(visit: Visit, { own, trusted, edge }: ProxyFacts): Verdict | null {
  const { client, claimed, address, isSenderTrusted } = visit;
  // The option replaces the earlier list.
  const trust = (more: string) => stellwerk('setup', '--trusted-proxy', [...new Set([...trusted, more])].join());
  if (claimed !== null && isSenderTrusted && claimed === client) return null;
  const isEdge = isInNetworks(client, edge);
  if (isEdge && !trusted.includes(cloudflare))
    return {
      text: `the router does not trust Cloudflare, ${alike}`,
      fix: advice`on each router: ${trust(cloudflare)}`,
    };
  if (claimed !== null) {
    const mayBeNewEdge = visit.isViaCloudflare && trusted.includes(cloudflare) && scopeOf(client) === 'public';
    const refresh = advice`. If it belongs to Cloudflare: ${stellwerk('setup', '--refresh-cloudflare')}`;
    return {
      text: `the router does not trust the proxy at ${client}, ${alike}`,
      fix: advice`if that proxy is yours, run on each router: ${trust(client)}${mayBeNewEdge ? refresh : ''}`,
    };
  }
  // Any other public address may be the one from which this host reaches the internet.
  const mayBeProxy = isSenderTrusted || isEdge || client === address || scopeOf(client) === 'private';
  if (!mayBeProxy || own.includes(client)) return null;
  const danger = isSenderTrusted ? ', and each can name any address, because the router trusts that one' : '';
  return {
    text: `a request of this host has arrived from ${client}, without the address of its client. Unless that is a NAT of this host, all visitors look alike${danger}`,
    fix: advice`if it is a proxy, let it send X-Forwarded-For, or the PROXY protocol for both of its ports: ${trust(isEdge ? cloudflare : client)} --proxy-protocol 8080,8443`,
  };
}

function schemeVerdict({ isHttps, seemsHttps, redirects }: Visit): Verdict | null {
  if (!isHttps || seemsHttps) return null;
  const effect = redirects
    ? 'which redirects to https again: visitors get a redirect loop'
    : 'which tells the app http: an app that insists on https causes a redirect loop';
  const encrypt = 'let the proxy use https (at Cloudflare, the mode "Full (strict)")';
  const tell = 'send "X-Forwarded-Proto: https" and be a --trusted-proxy';
  return {
    text: `a proxy accepts https and speaks plain HTTP to the router, ${effect}`,
    fix: redirects ? `${encrypt}, or let it ${tell}` : `let the proxy ${tell}`,
    ...(redirects && { required: true }),
  };
}

/** Empty if all is well, because the lines of the domains already name their proxies. */
export function proxyFindings(visits: readonly Visit[], facts: ProxyFacts): readonly Finding[] {
  const judged = (judge: (visit: Visit) => Verdict | null) =>
    visits.flatMap((visit) => {
      const verdict = judge(visit);
      return verdict === null ? [] : [{ domain: visit.domain, ...verdict }];
    });
  return [
    ...groupedFindings('proxyScheme', judged(schemeVerdict)),
    ...groupedFindings(
      'clientAddress',
      judged((visit) => clientVerdict(visit, facts)),
    ),
  ];
}
