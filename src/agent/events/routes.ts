import { json, problem, type Route } from '../../http/route.ts';
import { type EventFilter, type EventsAnswer, maxEvents, usualEvents } from './api.ts';
import type { Timeline } from './timeline.ts';

export function eventsRoute(timeline: Timeline, notes: () => readonly string[]): Route {
  return {
    method: 'GET',
    path: '/v1/events',
    access: 'read',
    summary: `the timeline of the cluster; ?app=APP&host=HOST&since=MS&until=MS&kind=A,B&limit=${usualEvents}`,
    handle({ query }) {
      const filter = filterOf(query);
      if (typeof filter === 'string') return problem(400, filter);
      return json({ ...timeline.find(filter), notes: notes() } satisfies EventsAnswer);
    },
  };
}

/** Returns what is wrong with the query, or the filter. An empty parameter selects all events. */
function filterOf(query: URLSearchParams): EventFilter | string {
  const textOf = (name: string): string | undefined => query.get(name) || undefined;
  const wrong = ['since', 'until'].find((name) => !/^\d{0,14}$/.test(textOf(name) ?? ''));
  if (wrong !== undefined) return `${wrong} is a time in milliseconds since 1970`;
  const [since, until, limit = usualEvents] = ['since', 'until', 'limit'].map((name) =>
    textOf(name) === undefined ? undefined : Number(textOf(name)),
  );
  if (!Number.isInteger(limit) || limit < 1 || limit > maxEvents) return `limit is 1 to ${maxEvents}`;
  return { app: textOf('app'), host: textOf('host'), since, until, limit, kinds: textOf('kind')?.split(',') };
}
