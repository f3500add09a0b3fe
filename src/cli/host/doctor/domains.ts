// Where the domains of the apps lead, as this host sees it.

import { Resolver } from 'node:dns/promises';
import pLimit from 'p-limit';
import type { AgentOptions } from '../../../agent/options/agent.ts';
import { scopeOf } from '../../../apps/model/address-scope.ts';
import { readinessPath, routerHeader } from '../../../apps/router/readiness.ts';
import { readChoices } from '../../../apps/setup/choices.ts';
import { newestList } from '../../../apps/setup/cloudflare.ts';
import { readHostSettings } from '../../../apps/setup/host-files.ts';
import { isLoopback, joinAddr } from '../../../base/address.ts';
import { systemAddresses } from '../../../cluster/own-addresses.ts';
import type { IngressView } from '../../../features/ingress/api.ts';
import { ingressView } from '../../../features/ingress/command/view.ts';
import { type ShortAnswer, shortRequest } from '../../../http/short-request.ts';
import { localAgent } from '../setup/agent-config.ts';
import { domainFindings, isKnown, type Lookup } from './domain-findings.ts';
import type { Finding } from './finding.ts';
import { proxyFindings } from './proxy-findings.ts';
import { visit } from './visit.ts';

const timeoutMs = 2_000;

/** Empty if the agent does not tell, which another finding reports. */
export async function domains(options: AgentOptions): Promise<readonly Finding[]> {
  const view = await (async () => ingressView(localAgent(options)))().catch(() => null);
  if (view === null || view.domains.length === 0) return [];
  const port = readHostSettings(options.configDir)?.router?.http;
  const own =
    port === undefined
      ? null
      : await shortRequest(`http://127.0.0.1:${port}${readinessPath}`, { timeoutMs }).catch(() => null);
  const limit = pLimit(32);
  const lookups = await limit.map(view.domains, (domain) => lookUp(domain, view, own));
  const version = own?.headers[routerHeader]?.toString();
  // A proxy may also run on a host, so the addresses of hosts are asked too.
  const visits = await limit.map(lookups, ({ domain, addresses, proxies }) => {
    const reached = [...proxies, ...addresses.filter((ip) => isKnown(ip, view))];
    return visit({ domain, name: nameOf(domain), addresses: reached, version });
  });
  const { trustedProxy = [], cloudflareList } = readChoices(options.configDir) ?? {};
  const local = systemAddresses().flatMap(({ ip }) => (isLoopback(ip) ? [] : ip));
  const facts = {
    own: [...local, ...view.addresses, ...view.routers.flatMap(({ known }) => known)],
    trusted: trustedProxy,
    edge: newestList(cloudflareList).networks,
  };
  return [
    ...domainFindings(lookups, view, trustedProxy),
    ...proxyFindings(
      visits.flatMap((each) => each ?? []),
      facts,
    ),
  ];
}

function nameOf(domain: string): string {
  return domain.replace(/^\*/, 'stellwerk-doctor');
}

/** Visitors do not see the /etc/hosts of this host, so only DNS is asked. */
async function lookUp(domain: string, view: IngressView, own: ShortAnswer | null): Promise<Lookup> {
  const name = nameOf(domain);
  const resolver = new Resolver({ timeout: timeoutMs, tries: 1 });
  const orNone = (error: NodeJS.ErrnoException): readonly string[] => {
    if (error.code === 'ENODATA' || error.code === 'ENOTFOUND') return [];
    throw error;
  };
  try {
    const addresses = (
      await Promise.all([resolver.resolve4(name).catch(orNone), resolver.resolve6(name).catch(orNone)])
    )
      .flat()
      .sort();
    const others = addresses.filter((ip) => !isKnown(ip, view));
    const results = await Promise.all(others.map((ip) => leadsHere(name, ip, own)));
    return {
      domain,
      addresses,
      proxies: others.filter((_, at) => results[at]),
      unasked: others.filter((_, at) => results[at] === null),
    };
  } catch (error) {
    return { domain, addresses: [], proxies: [], failure: (error as NodeJS.ErrnoException).code ?? 'no answer' };
  }
}

/**
 * All routers of a cluster answer with the hash of its sites. Deployers choose the domains, so some addresses are not asked.
 * Null: this host has no route there.
 */
async function leadsHere(name: string, ip: string, own: ShortAnswer | null): Promise<boolean | null> {
  if (scopeOf(ip) === 'forbidden') return false;
  const request = {
    path: readinessPath,
    headers: { host: name },
    servername: name,
    rejectUnauthorized: false,
    timeoutMs,
  };
  const urls = [`http://${joinAddr(ip, 80)}`, `https://${joinAddr(ip, 443)}`];
  const answers = await Promise.all(
    urls.map((url) => shortRequest(url, request).catch((error: NodeJS.ErrnoException) => error)),
  );
  if (answers.every((each) => each instanceof Error && ['ENETUNREACH', 'EADDRNOTAVAIL'].includes(each.code ?? '')))
    return null;
  const expected = own?.headers[routerHeader];
  return answers.some((answer) => {
    const hash = answer instanceof Error ? undefined : answer.headers[routerHeader];
    return hash !== undefined && hash === (expected ?? hash);
  });
}
