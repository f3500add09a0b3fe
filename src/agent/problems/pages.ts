// The page of the web UI on which a person finds the cause of a problem.

interface Place {
  readonly kind: string;
  readonly app: string | null;
  readonly host: string | null;
  readonly instance?: string | null;
  readonly role?: string | null;
}

const byKind: readonly (readonly [RegExp, string])[] = [
  [/^datacenter/, '/datacenters'],
  [/^(no-leader|machine-id-twice)$/, '/election'],
  [/^scheduler-note$/, '/why'],
  [/^schedule-held$/, '/roles'],
  [/^alert-/, '/alerts'],
];

/** Such a host cannot show its own pages. */
const ofSilentHost = /^(node-gone|agent-silent|path-.*)$/;

export function appPage(app: string): string {
  return `/app?${new URLSearchParams({ name: app })}`;
}

/** The home page lists all problems and hosts, so it serves those without a page of their own. */
export function pageOf({ kind, app, host, instance, role }: Place): string {
  if (app !== null) return appPage(app);
  if (instance && host !== null) return `/container-log?${new URLSearchParams({ name: instance, host })}`;
  const page = byKind.find(([kinds]) => kinds.test(kind))?.[1];
  if (page !== undefined) return page;
  if (role && kind === 'render-failed') return `${onHost(host)}/logs?${new URLSearchParams({ role })}`;
  if (role) return `/role?${new URLSearchParams({ name: role })}`;
  return host === null || ofSilentHost.test(kind) ? '/' : `${onHost(host)}/local/status`;
}

/** Any agent relays the pages of the other hosts. */
function onHost(host: string | null): string {
  return host === null ? '' : `/on/${encodeURIComponent(host)}`;
}

/** A link that is made from it cannot lead to another site. */
export function isPage(value: unknown): value is string {
  return typeof value === 'string' && /^\/(?!\/)[\w/?&=%.+*-]*$/.test(value);
}
