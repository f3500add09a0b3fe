import { declaring } from '../../agent/problems/model/declaration.ts';
import type { Check, NodeFacts } from '../../agent/problems/model/facts.ts';
import type { Finding } from '../../agent/problems/model/problem.ts';
import { groupBy } from '../../base/group-by.ts';
import { handicapOf } from '../../lithos/floating/handicap.ts';
import { type DnsStatus, holdersOf, type IngressFacts, type RouterView } from './api.ts';
import { kinds } from './problems/kinds.ts';

const declared = declaring(kinds);

/** The host that watches the routers reports for all of them. */
export function ingressFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  return apps?.ingress ? troublesOf(apps.ingress) : [];
}

export function troublesOf({ routers, addresses, dns }: IngressFacts): readonly Finding[] {
  return [
    ...addresses.flatMap((ip) => [...addressFindings(ip, routers), ...strangerFindings(ip, routers)]),
    ...(addresses.length === 0 ? [] : routers.flatMap((router) => obstacleFindings(router, routers, addresses))),
    ...(dns === null ? [] : dnsFindings(dns, routers, addresses)),
  ];
}

function addressFindings(ip: string, routers: readonly RouterView[]): readonly Finding[] {
  const holders = holdersOf(routers, ip);
  const common = { host: null, subject: ip };
  if (holders.length > 1) {
    const message = `Several hosts have the floating address ${ip}: ${holders.join(', ')}. They do not hear each other's VRRP. Connections of visitors can break.`;
    return [{ ...declared('address-split'), ...common, message }];
  }
  // A router whose agent is silent may have it.
  if (holders.length === 0 && routers.every(({ holds, readiness }) => holds !== null || readiness === 'down'))
    return [
      { ...declared('address-unheld'), ...common, message: `No host of the cluster has the floating address ${ip}.` },
    ];
  return routers.flatMap(({ hostname, floating }) => {
    const failure = holders.includes(hostname) ? floating?.hookResults[ip] : null;
    const message = `This host has the floating address ${ip}, but the provider may route it elsewhere. The hook fails: ${failure}`;
    return !failure ? [] : [{ ...declared('address-hook', { ip }), host: hostname, subject: ip, message }];
  });
}

function strangerFindings(ip: string, routers: readonly RouterView[]): readonly Finding[] {
  const heard = new Set(routers.flatMap(({ floating }) => floating?.strangers?.[ip] ?? []));
  // A router may not have learned of a new one yet.
  const strangers = [...heard].filter((from) => !routers.some(({ known }) => known.includes(from))).sort();
  if (strangers.length === 0) return [];
  const message = `The floating address ${ip} is also announced by ${strangers.join(', ')}, which is no router of the cluster. The routers ignore that, but visitors can reach that machine.`;
  return [{ ...declared('address-stranger'), host: null, subject: ip, message }];
}

function obstacleFindings(
  { hostname: host, floating }: RouterView,
  routers: readonly RouterView[],
  addresses: readonly string[],
): readonly Finding[] {
  if (floating === null) return [];
  const { obstacle } = floating;
  if (obstacle !== null) {
    const message = `This host cannot take a floating address: ${obstacle.text}.`;
    return [{ ...declared('address-obstacle', { obstacle: obstacle.cause ?? obstacle.kind }), host, message }];
  }
  const isWorse = (ip: string): boolean =>
    routers.some((each) => each.floating && handicapOf(each.floating, ip) < handicapOf(floating, ip));
  const ip = addresses.find(isWorse);
  if (ip === undefined) return [];
  const lack = floating.routed.includes(ip)
    ? 'is not in its network and has no hook'
    : 'lacks the hook that other routers have';
  const message = `This host takes ${ip} only as a last resort, because it ${lack}.`;
  return [{ ...declared('address-obstacle', { obstacle: 'no-hook' }), host, message }];
}

function dnsFindings(
  { names }: DnsStatus,
  routers: readonly RouterView[],
  floating: readonly string[],
): readonly Finding[] {
  const failing = groupBy(
    names.filter(({ problem }) => problem !== null),
    ({ provider }) => provider,
  );
  const stale = [...failing].map(([provider, all]) => ({
    ...{ ...declared('dns-stale', { provider }), host: null, subject: provider },
    message: `DNS does not follow the routers for ${all.map(({ name }) => name).join(', ')}: ${all[0]?.problem}`,
  }));
  const mixed = names
    .map(({ name, foreign }) => ({ name, foreign: foreign.filter((ip) => !floating.includes(ip)) }))
    .filter(({ foreign }) => foreign.length > 0)
    .map(({ name, foreign }) => ({
      ...{ ...declared('dns-foreign'), host: null, subject: name },
      message: `${name} also resolves to ${foreign.join(', ')}, which no router has. The cluster leaves that record alone.`,
    }));
  const omitted = routers
    .filter(({ addresses }) => addresses.length === 0)
    .map(({ hostname: host }) => ({
      ...{ ...declared('dns-omitted', { host }), host },
      message: 'DNS does not list this router, because it has only private addresses.',
    }));
  const hookless = routers
    .filter(({ hasDnsHook }) => hasDnsHook === false && names.some(({ provider }) => provider === 'hook'))
    .map(({ hostname: host }) => ({
      ...declared('dns-hook'),
      host,
      message: 'This host lacks the hook for DNS, so DNS would not be updated while it is the leader.',
    }));
  return [...stale, ...mixed, ...omitted, ...hookless];
}

export const checks: readonly Check[] = [ingressFindings];
