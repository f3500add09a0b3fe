import { route } from '../http/implement.ts';
import type { Route } from '../http/route.ts';
import { cantalContract as contract } from './contract.ts';
import { exporter } from './exporter.ts';
import { contentTypes, formatFor } from './openmetrics/exposition.ts';
import { type CostLimit, costLimit } from './query/cost.ts';
import type { Cantal } from './shell.ts';

export interface ExportedHost {
  readonly hostname: string;
  /** Null: the node is in no cluster. */
  readonly cluster: string | null;
}

/** Limit of series in a reply. `pattern` selects series, and `left_out` counts the omitted ones. */
const maxSeries = 100_000;
/** Limit of samples in a reply with `since`: an hour of 500 series. */
const maxSamples = 1_000_000;

/** The routes for scrapers, see docs/reference/cantal-export.md, "For scrapers". */
export function exportRoutes(
  cantal: Pick<Cantal, 'onScan' | 'exported'>,
  { hostname, cluster }: ExportedHost,
  cost: CostLimit = costLimit(),
): Route[] {
  const ask = exporter(cantal, cost);
  const host = JSON.stringify({ host: hostname, cluster }).slice(0, -1);
  return [
    route(contract, 'GET /metrics', (request) => {
      const { pattern, processes } = request.query;
      const format = formatFor(request.accept);
      return ask(
        request,
        { what: 'exposition', openMetrics: format === 'openmetrics', processes: processes === 'true' },
        { pattern, contentType: contentTypes[format] },
      );
    }),
    route(contract, 'GET /v1/metrics.json', (request) => {
      const { pattern, since = null } = request.query;
      const limits = { mostSeries: maxSeries, mostSamples: maxSamples };
      return ask(
        request,
        { what: 'json', head: `${host},`, timestamp: true, states: false, since, ...limits },
        { pattern },
      );
    }),
  ];
}
