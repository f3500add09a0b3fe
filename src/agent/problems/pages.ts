// The page of the web UI on which a person finds the cause of a problem.
import { declarationOf, type ReportedKind } from './kinds/all.ts';
import type { PageName } from './model/declaration.ts';

interface Place {
  readonly kind: ReportedKind;
  readonly app: string | null;
  readonly host: string | null;
  readonly instance?: string | null;
  readonly role?: string | null;
}

/** Null: the problem does not name what the page needs. */
const addresses: Readonly<Record<PageName, (place: Place) => string | null>> = {
  app: ({ app }) => (app === null ? null : appPage(app)),
  host: ({ host }) => (host === null ? null : `${onHost(host)}/local/status`),
  'instance-log': ({ instance, host }) =>
    instance && host !== null ? `/container-log?${new URLSearchParams({ name: instance, host })}` : null,
  'render-log': ({ role, host }) => (role ? `${onHost(host)}/logs?${new URLSearchParams({ role })}` : null),
  peers: () => '/local/peers',
  election: () => '/election',
  why: () => '/why',
  roles: () => '/roles',
  alerts: () => '/alerts',
  datacenters: () => '/datacenters',
};

export function appPage(app: string): string {
  return `/app?${new URLSearchParams({ name: app })}`;
}

/** The home page lists all problems and hosts, so it serves those without a page of their own. */
export function pageOf(place: Place): string {
  const name = declarationOf(place.kind)?.page ?? 'host';
  return addresses.app(place) ?? addresses[name](place) ?? addresses.host(place) ?? '/';
}

/** Any agent relays the pages of the other hosts. */
function onHost(host: string | null): string {
  return host === null ? '' : `/on/${encodeURIComponent(host)}`;
}
