// Asks for the state of ingress, and describes it.

import { formatDuration } from '../../../base/durations.ts';
import { groupBy } from '../../../base/group-by.ts';
import type { Session } from '../../../cli/remote/session.ts';
import type { AgentClient } from '../../../client/agent.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { aligned } from '../../../terminal/table.ts';
import { holdersOf, type IngressView, type NameStatus, type RouterView } from '../api.ts';
import { noKeeperText } from '../leaving.ts';
import { troublesOf } from '../problems.ts';

export async function ingressView(cluster: Pick<AgentClient, 'get'>): Promise<IngressView> {
  return call(cluster, 'GET /v1/ingress');
}

export function troubleLines(view: IngressView): readonly string[] {
  return [
    ...troublesOf(view).flatMap(({ severity, host, message, advice }) => [
      `${severity}: ${host ? `${host}: ` : ''}${message}`,
      `  ${advice}`,
    ]),
    ...(view.providers.length > 0 && view.dns === null ? [`${noKeeperText}. See: stellwerk status`] : []),
  ];
}

export function nameText({ name, provider, listed, ofSites = [], isCurrent, isStandby }: NameStatus): string {
  const addresses =
    listed === null ? 'not read yet' : listed.join(', ') || (isStandby ? 'no router of this standby' : 'no router');
  const others = [...groupBy(ofSites, ({ site }) => site)].map(
    ([site, all]) => `; site ${site}: ${all.map(({ address }) => address).join(', ')}`,
  );
  return `${name} (${provider}): ${addresses}${others.join('')}${isCurrent || listed === null ? '' : '; a change is pending'}`;
}

function routerRow({ hostname, readiness, addresses, holds }: RouterView, { dns }: IngressView): readonly string[] {
  const [dampedMs, cachedMs] = [dns?.dampedMs[hostname], dns?.cachedMs[hostname]];
  const notes = [
    holds === null && 'its agent does not answer',
    dampedMs !== undefined && cachedMs !== undefined && `returns to DNS in ${formatDuration(dampedMs)}`,
    dampedMs === undefined && cachedMs !== undefined && 'not in DNS',
    Boolean(cachedMs) && `resolvers may have it for ${formatDuration(cachedMs ?? 0)}`,
  ];
  return [hostname, readiness, addresses.join(', ') || '-', notes.filter(Boolean).join('; ')];
}

function addressText(ip: string, routers: readonly RouterView[]): string {
  const silent = routers
    .filter(({ holds, readiness }) => holds === null && readiness !== 'down')
    .map(({ hostname }) => hostname);
  const nobody =
    silent.length === 0 ? 'on no host' : `on no host whose agent answers; ${silent.join(' or ')} may have it`;
  const holders = holdersOf(routers, ip);
  return `floating address ${ip}: ${holders.length === 0 ? nobody : `on ${holders.join(', ')}`}`;
}

export async function showIngress({ cluster, print }: Session): Promise<number> {
  const view = await ingressView(cluster);
  const { routers, addresses, providers, dns } = view;
  const troubles = troubleLines(view);
  const isBare = addresses.length + providers.length === 0 && routers.length > 1;
  print(
    view,
    ...(routers.length === 0
      ? ['No host has a router.']
      : aligned([['ROUTER', 'STATE', 'ADDRESSES'], ...routers.map((each) => routerRow(each, view))])),
    ...addresses.map((ip) => addressText(ip, routers)),
    ...(dns?.names.map(nameText) ?? providers.map(({ code, names }) => `${names.join(', ')} (${code})`)),
    ...(isBare ? ['Unless a load balancer avoids a lost host, its visitors fail. See: stellwerk ingress --help'] : []),
    ...troubles,
  );
  return troubles.length === 0 ? exits.fine : exits.notFine;
}
