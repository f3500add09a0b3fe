// Turns the sites of the schedule into values that a template can print without quoting.

import { hashJson, hashText } from '../../base/canonical-json.ts';
import type { Json } from '../../base/json.ts';
import { isBelow } from '../../config/paths.ts';
import { longestWakeMs } from '../../lithos/sleep/step.ts';
import { anyDomain, isDomain, isSitePath, wildcardsOf } from '../model/domain-names.ts';
import { appNamePattern } from '../model/names.ts';
import type { RouterOptions } from '../model/router-options.ts';
import type { RouterRole, Site, SiteLocation } from '../model/sites.ts';
import { type Forward, forwardOf } from './forward.ts';
import { optionsProblem } from './options.ts';

/** The hashes are in a file, so that their change causes no reload. */
export type Options = Omit<RouterOptions, 'basicAuth'> & { readonly hasPassword?: true };

export type Location = {
  /** Identifies the app and the path. */
  readonly id: string;
  readonly app: string;
  readonly process: string;
  /** Null for static files. */
  readonly door: number | null;
  /** The path without a final slash, so empty for `/`. */
  readonly prefix: string;
  readonly body_bytes: number;
  readonly time_ms: number;
  /** Present if the process may sleep: how long a request waits for its start, and how long each of its three attempts. */
  readonly wake?: { readonly all_ms: number; readonly attempt_ms: number };
  /** Present if the app can run in another site. */
  readonly forward?: Forward;
  /** A regular expression for the path of the program's metrics, which answers 404. */
  readonly hidden?: string;
  readonly options: Options;
};

export type Server = {
  readonly domain: string;
  readonly tls: Site['tls'];
  readonly redirect: { readonly domain: string; readonly prefix: string } | null;
  readonly locations: readonly Location[];
  readonly ui?: { readonly allow: readonly string[] | null };
};

export interface Routing {
  readonly servers: readonly Server[];
  /** Identifies `servers`. */
  readonly version: string;
  /** By app. */
  readonly passwords: ReadonlyMap<string, NonNullable<RouterOptions['basicAuth']>>;
  /** What was omitted, because nginx would refuse the whole configuration or read it differently. */
  readonly problems: readonly string[];
}

/** The process that static files have in the request log and in metrics. */
const staticProcess = 'static';
const dayMs = 86_400_000;
/** The host of the instance gives up first, and the request then gets the page for an app that is starting. */
const wakeMs = longestWakeMs + 6_000;

export function routingOf(sites: RouterRole['sites']): Routing {
  const problems: string[] = [];
  const passwords = new Map<string, NonNullable<RouterOptions['basicAuth']>>();
  const omit = (name: string, reason: string): [] => {
    problems.push(`The router does not serve ${JSON.stringify(name.slice(0, 300))}: ${reason}.`);
    return [];
  };
  const own = sorted(sites).flatMap(([domain, site]): Server[] => {
    if (domain !== anyDomain && !isDomain(domain)) return omit(domain, 'this is not a domain name in lower case');
    const tls = domain === anyDomain ? 'off' : site.tls;
    if (site.ui !== undefined) {
      const { allow } = site.ui;
      const reason = optionsProblem({ ...(allow && { allow }) });
      if (reason !== null) omit(domain, reason);
      // The server stays in any case, so that no wildcard gets the cookies of the sessions.
      const ui = reason === null && { ui: { allow: allow ? [...new Set(allow)] : null } };
      return [{ domain, tls, redirect: null, locations: [], ...ui }];
    }
    if (site.redirect !== undefined) {
      const redirect = redirectOf(String(site.redirect));
      if (redirect === null) return omit(domain, 'it must redirect to a single domain');
      return [{ domain, tls, redirect, locations: [] }];
    }
    const locations = sorted(site.locations ?? {}).flatMap(([path, location]) => {
      const reason = locationProblem(path, location);
      if (reason !== null) return omit(`${domain}${path}`, reason);
      if (location.router?.basicAuth) passwords.set(location.app, location.router.basicAuth);
      return [locationOf(path, location)];
    });
    return [{ domain, tls, redirect: null, locations }];
  });
  const byDomain = new Map(own.map((server) => [server.domain, server]));
  const servers = own.map((server) => (sites[server.domain]?.ui ? server : withWildcards(server, byDomain)));
  return { servers, version: hashJson(servers as unknown as Json), passwords, problems };
}

export function locationsOf({ servers }: Routing): readonly Location[] {
  return servers.flatMap(({ locations }) => locations);
}

function sorted<T>(record: Readonly<Record<string, T>>): readonly (readonly [string, T])[] {
  return Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));
}

function redirectOf(target: string): Server['redirect'] {
  const [domain = ''] = target.split('/');
  const prefix = target.slice(domain.length).replace(/\/$/, '');
  return isDomain(domain) && !domain.startsWith('*') && isSitePath(prefix || '/') ? { domain, prefix } : null;
}

function locationProblem(path: string, location: SiteLocation): string | null {
  const { app, process, door, limits = location.restricted_limits, router = {} } = location;
  if (!isSitePath(path)) return 'the path is reserved, too long or has special characters';
  if (typeof app !== 'string' || !appNamePattern.test(app)) return 'the name of the app is invalid';
  if (![limits?.bodyBytes, limits?.timeMs].every(Number.isFinite)) return 'its limits are not numbers';
  const problem = optionsProblem(router);
  if (problem !== null || process === undefined) return problem;
  if (!/^\w[\w-]{0,63}$/.test(process)) return 'the name of the process is invalid';
  return door !== undefined && door === within(door, 1, 65_535) ? null : 'the process has no port';
}

/** Frameworks also accept a final slash. At the root, the metrics are the app. */
function hiddenOf(metrics: unknown): Pick<Location, 'hidden'> {
  const [, path] = (typeof metrics === 'string' && /^(\/[^?]*[^?/])\/*(?:\?|$)/.exec(metrics)) || [];
  const escaped = (letter: string): string => `\\x${letter.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return path === undefined ? {} : { hidden: `^${path.replace(/[^\w/-]/g, escaped)}/?$` };
}

function locationOf(path: string, location: SiteLocation): Location {
  const { app, process, door, limits = location.restricted_limits, router: { basicAuth, ...options } = {} } = location;
  const forward = forwardOf(location.forward);
  return {
    ...(forward && { forward }),
    ...hiddenOf(location.metrics),
    id: `${app}-${hashText(path).slice(0, 16)}`,
    app,
    process: process ?? staticProcess,
    door: process === undefined ? null : (door ?? null),
    prefix: path === '/' ? '' : path,
    body_bytes: within(limits?.bodyBytes ?? 1, 1, Number.MAX_SAFE_INTEGER),
    time_ms: within(limits?.timeMs ?? 1, 1, dayMs),
    ...(location.wakes === true && { wake: { all_ms: wakeMs, attempt_ms: wakeMs / 3 } }),
    options: { ...options, ...(basicAuth && { hasPassword: true }) },
  };
}

function within(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, Math.round(value)));
}

/** nginx selects one server by name, so that server also needs the paths that only a wildcard serves. */
function withWildcards(server: Server, byDomain: ReadonlyMap<string, Server>): Server {
  if (server.redirect !== null) return server;
  const locations = [...server.locations];
  const isFree = ({ prefix }: Location): boolean =>
    !locations.some((taken) => isBelow(prefix || '/', taken.prefix || '/'));
  for (const wildcard of wildcardsOf(server.domain)) {
    locations.push(...(byDomain.get(wildcard)?.locations.filter(isFree) ?? []));
  }
  return { ...server, locations };
}
