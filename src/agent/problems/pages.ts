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

export function appPage(app: string): string {
  return `/app?${new URLSearchParams({ name: app })}`;
}

/** The home page lists all problems and hosts, so it serves those without a page of their own. */
export function pageOf({ kind, app, host, instance, role }: Place): string {
  if (app !== null) return appPage(app);
  if (instance && host !== null) return `/container-log?${new URLSearchParams({ name: instance, host })}`;
  const page = byKind.find(([kinds]) => kinds.test(kind))?.[1];
  return page ?? (role ? `/role?${new URLSearchParams({ name: role })}` : '/');
}

/** A link that is made from it cannot lead to another site. */
export function isPage(value: unknown): value is string {
  return typeof value === 'string' && /^\/(?!\/)[\w/?&=%.+*-]*$/.test(value);
}
