import * as v from 'valibot';
import { describedAs, table, whole } from '../../base/schema.ts';
import { numeral, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { type EventsAnswer, maxEvents, usualEvents } from './api.ts';

/** An empty parameter selects all events, like a missing one. */
function filter<T>(schema: v.GenericSchema<string, T>): v.GenericSchema<string | undefined, T | undefined> {
  const parsing = v.pipe(
    v.optional(v.string()),
    v.transform((given) => given || undefined),
    v.optional(schema),
  );
  return describedAs(parsing, v.optional(schema));
}

/** A much greater number would be no date. */
const latestMs = 10 ** 14 - 1;
const time = filter(numeral(v.pipe(whole(0, latestMs), v.description('Milliseconds since 1970'))));

/** `Timeline.merge` skips invalid records, and keeps the others as they are. */
const events = v.optional(v.array(v.unknown()));
/** By day. */
const digests = v.optional(table(v.string(), v.string()));
/** The day before which the comparison continues. */
const before = v.nullish(v.string(), null);

export const eventsContract = {
  'GET /v1/events': {
    access: 'read',
    shows: { confined: 'events', hasValues: true },
    summary: 'The timeline of the cluster',
    query: {
      app: filter(v.string()),
      host: filter(v.string()),
      since: time,
      until: time,
      kind: filter(v.pipe(v.string(), v.description('One or more kinds, separated by commas'))),
      limit: filter(numeral(v.pipe(whole(1, maxEvents), v.description(`Default: ${usualEvents}`)))),
    },
    answer: typed<EventsAnswer>(),
  },
  'POST /v1/peer/events': {
    access: 'cluster',
    summary: 'Exchanges events of the timeline',
    body: v.object({ from: v.string(), events, digests, before, invites: v.optional(v.boolean(), false) }),
    answer: v.object({ events, digests, before: v.optional(v.string()) }),
  },
} as const satisfies Contract;

type Own = typeof eventsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
