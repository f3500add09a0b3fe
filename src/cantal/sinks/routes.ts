import { route } from '../../http/implement.ts';
import { json, type Route } from '../../http/route.ts';
import { cantalContract as contract } from '../contract.ts';
import type { Sinks } from './sinks.ts';

export function sinkRoutes(sinks: Pick<Sinks, 'status'>): readonly Route[] {
  return [
    route(contract, 'GET /v1/sinks', () => json({ sinks: sinks.status() })),
    route(contract, 'GET /v1/carbon', () => json({ sinks: sinks.status().filter(({ kind }) => kind === 'carbon') })),
  ];
}
