import type { OwnMetric } from '../../../native/scanner.ts';
import type { Stops } from '../../daemon.ts';
import type { Front } from '../../http-threads/front.ts';
import { frontMetrics } from '../../http-threads/metrics.ts';
import { agentMetrics, exportOwn, scannerMetrics } from '../../metrics/own.ts';
import type { MoreToServe } from './options.ts';

import type { Components } from './serve.ts';

/** Adds the agent's own metrics to each scan, and to the file that it exports. */
export function reportOwnMetrics(
  { scanner, cantal, cluster, sinks }: Components,
  server: Front,
  more: MoreToServe,
  { stops, warn }: Stops,
): void {
  const ownMetrics = (): readonly OwnMetric[] => [
    ...agentMetrics({
      webSocketClients: server.streamClients(),
      backlog: sinks.backlog(),
      packets: cluster?.packets() ?? null,
    }),
    ...frontMetrics(server.counts()),
    ...(more.metrics?.() ?? []),
  ];
  const exported = exportOwn(process.env, [...ownMetrics(), ...scannerMetrics(scanner.health())], warn);
  const quiet = cantal.onScan(() => {
    const metrics = ownMetrics();
    scanner.report(metrics);
    exported?.set([...metrics, ...scannerMetrics(scanner.health())]);
  });
  stops.push(() => {
    quiet();
    exported?.close();
  });
}
