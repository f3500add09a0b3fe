// Why people cannot log in.

import { declaring } from '../../agent/problems/model/declaration.ts';
import type { Check, NodeFacts } from '../../agent/problems/model/facts.ts';
import type { Finding } from '../../agent/problems/model/problem.ts';
import type { CertificateView } from '../../apps/model/api.ts';
import { publishedUi } from '../../apps/model/published-ui.ts';
import { type AppState, type AppsState, appsOf, domainOf, specOf } from '../../apps/model/state.ts';
import { noProxies } from '../../apps/router/proxies.ts';
import { kinds, type LoginLack } from './problems/kinds.ts';

const declared = declaring(kinds);

export function providerFindings({ providerOutage: outage }: Pick<NodeFacts, 'providerOutage'>): readonly Finding[] {
  if (!outage) return [];
  const message = `A login has failed, because this host could not reach the provider ${outage.issuer}: ${outage.reason}`;
  return [{ ...declared('login-provider-unreachable'), message }];
}

type Certificates = (domains: readonly string[]) => readonly CertificateView[];

/** The leader reports them. */
export function loginFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  const { state, certificates } = apps ?? {};
  if (!state || certificates === undefined) return [];
  return appsOf(state).flatMap((app) => {
    const obstacle = obstacleOf(state, app, certificates);
    if (obstacle === null) return [];
    const { name } = app;
    const about = { host: null, role: name, app: name, subject: name };
    return {
      ...declared('login-impossible', obstacle),
      ...about,
      message: `Nobody can log in to ${name}${obstacle.text}`,
    };
  });
}

function obstacleOf(
  state: AppsState,
  app: AppState,
  certificates: Certificates,
): { readonly lack: LoginLack; readonly text: string } | null {
  const spec = specOf(app, app.release);
  // A standby also has `halt`, and leaves the login to the other site.
  if (spec?.router?.login === undefined || spec.routes.length === 0 || app.halt || app.removing) return null;
  const ui = publishedUi(state, certificates);
  if (ui === null) return { lack: 'ui', text: ', because the web UI is not published' };
  if (ui.certificate?.notAfter == null)
    return { lack: 'certificate', text: `, because the web UI at ${ui.domain} has no certificate` };
  const domains = [...new Set(spec.routes.flatMap((route) => domainOf(state, app.name, route) ?? []))];
  if (domains.length === 0) return { lack: 'domain', text: ', because it has no domain' };
  // A trusted proxy may terminate TLS.
  if (Object.values(state.hosts).some(({ proxies = noProxies }) => proxies !== noProxies)) return null;
  if (spec.tls === 'off') return { lack: 'tls', text: ', because it has "tls: off" and the routers trust no proxy' };
  const bare = certificates(domains).flatMap(({ domain, notAfter }) => (notAfter === null ? domain : []));
  return bare.length === 0 ? null : { lack: 'certificate', text: ` at ${bare.join(', ')} without a certificate` };
}

export const checks: readonly Check[] = [loginFindings, providerFindings];
