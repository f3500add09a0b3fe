// Decides what the check of a path sends, and with which earlier answer it is compared.
import { isBelow } from '../../config/paths.ts';
import { isFronted, type RouterSettings } from '../model/host-settings.ts';
import { addressOf } from '../model/moved.ts';
import type { Release, ReleaseRoute } from '../model/release.ts';
import { type AppState, type AppsState, domainOf, type InstanceState, specOf } from '../model/state.ts';
import type { Probe } from './probe.ts';

export type CheckRequest = Pick<Probe, 'domain' | 'visit' | 'http2' | 'statuses' | 'timeoutMs' | 'former' | 'isNew'>;

export interface CheckPlace {
  readonly hostname: string;
  readonly router: Pick<RouterSettings, 'http' | 'https' | 'trusted_proxies' | 'proxy_protocol'> | undefined;
}

export function checkRequestOf(
  state: AppsState,
  app: AppState,
  instance: InstanceState,
  place: CheckPlace,
): CheckRequest {
  const spec = specOf(app, instance.release);
  const process = spec?.processes[instance.process];
  const routes = spec?.routes.filter((route) => route.process === instance.process) ?? [];
  const nameOf = (route: ReleaseRoute | undefined): string | undefined =>
    (route && domainOf(state, app.name, route))?.replace('*', 'www');
  const domain = nameOf(routes[0]) ?? place.hostname;
  if (spec === undefined || process === undefined) return { domain };
  const kept = routes.filter((route) => app.moved?.[addressOf(state, app.name, route)] === undefined);
  const route = process.checkRouted && routeFor(process.check, kept.length > 0 ? kept : routes);
  const isNew = isBeingDeployed(app, instance);
  return {
    domain,
    visit: route && visitOf(nameOf(route), spec.tls, place),
    http2: spec.router?.http2?.includes(instance.process),
    statuses: process.checkStatus,
    timeoutMs: process.checkTimeoutMs,
    former: process.checkStatus || !isNew ? undefined : formerAnswer(app, instance, routes),
    isNew,
  };
}

/** The first route that would lead to the path. A name that visitors really use is better than a wildcard. */
function routeFor(check: string, routes: readonly ReleaseRoute[]): ReleaseRoute | undefined {
  const leading = routes.filter(({ path }) => isBelow(check.replace(/\?.*/, ''), path));
  const candidates = leading.length > 0 ? leading : routes;
  return candidates.find(({ domain }) => !domain?.startsWith('*')) ?? candidates[0];
}

/** A certificate can arrive at any time after the deployment, so the scheme does not depend on it. */
function visitOf(domain: string | undefined, tls: Release['tls'], { hostname, router }: CheckPlace): Probe['visit'] {
  if (isFronted(router)) return { host: domain ?? hostname, scheme: 'https' };
  const [scheme, usual] = domain === undefined || tls === 'off' ? (['http', 80] as const) : (['https', 443] as const);
  const port = router?.[scheme] ?? usual;
  return { host: `${domain ?? hostname}${port === usual ? '' : `:${port}`}`, scheme };
}

/** The stricter rules apply only to the new instances of a deployment, and not to those of a rollback or a restart. */
function isBeingDeployed(app: AppState, instance: InstanceState): boolean {
  const update = app.updates.find(({ release }) => release === instance.release);
  const isNew = update?.careful && update.outcome !== 'done' && instance.since >= update.since;
  return Boolean(isNew && app.updates[0]?.careful && app.release !== instance.release);
}

function formerAnswer(app: AppState, instance: InstanceState, routes: readonly ReleaseRoute[]): Probe['former'] {
  if (app.release === undefined) return undefined;
  // A renamed process has the addresses of its predecessor.
  const predecessor = specOf(app, app.release)?.routes.find((old) =>
    routes.some(({ domain, suffix, path }) => domain === old.domain && suffix === old.suffix && path === old.path),
  )?.process;
  const answer = app.processes[instance.process]?.answer ?? app.processes[predecessor ?? '']?.answer;
  return answer !== undefined && answer.status < 400 ? { ...answer, release: app.release } : undefined;
}
