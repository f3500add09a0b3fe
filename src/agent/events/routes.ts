import { route } from '../../http/implement.ts';
import { json, type Route } from '../../http/route.ts';
import { eventsContract } from './contract.ts';
import type { Timeline } from './timeline.ts';

export function eventsRoute(timeline: Timeline, notes: () => readonly string[]): Route {
  return route(eventsContract, 'GET /v1/events', ({ query: { kind, ...filter } }) =>
    json({ ...timeline.find({ ...filter, kinds: kind?.split(',') }), notes: notes() }),
  );
}
