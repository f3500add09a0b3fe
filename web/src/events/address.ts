import type { ClusterEvent, EventKind } from '../../../src/agent/events/api.ts';
import type { QueryOf } from '../client/api.ts';
import { logAroundHref } from '../container-log/address.ts';

export interface Scope {
  readonly app?: string | null | undefined;
  readonly host?: string | null | undefined;
}

interface Filter extends Scope {
  readonly since?: number | null;
  readonly until?: number | null;
  readonly kinds?: readonly EventKind[];
  readonly limit: number;
}

export function eventsQuery({ app, host, since, until, kinds, limit }: Filter): QueryOf<'GET /v1/events'> {
  return {
    app: app ?? undefined,
    host: host ?? undefined,
    since: since ?? undefined,
    until: until ?? undefined,
    kind: kinds?.join(),
    limit,
  };
}

/** The page of events. With `atMs`, it shows the hour around that time. */
export function eventsHref({ app, host }: Scope = {}, atMs?: number): string {
  const halfMs = 30 * 60_000;
  const query = new URLSearchParams({
    ...(app && { app }),
    ...(host && { host }),
    ...(atMs !== undefined && { since: `${Math.round(atMs - halfMs)}`, until: `${Math.round(atMs + halfMs)}` }),
  }).toString();
  return query === '' ? '/events' : `/events?${query}`;
}

/** The output at the time of the event. Null: no output belongs to it. */
export function eventLogHref({ log, host, at, lastAt, kind }: ClusterEvent): string | null {
  if (log === undefined) return null;
  const isOfOneHost = ['out-of-memory', 'crash', 'kill'].includes(kind);
  return logAroundHref(log, lastAt ?? at, isOfOneHost ? host : null);
}
