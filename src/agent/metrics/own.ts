import { Counter, type Exported, exportMetrics, Float, Integer } from '../../../clients/node/index.js';
import type { Backlog } from '../../cantal/sinks/sink.ts';
import type { PacketCounts } from '../../cluster/packet-counts.ts';
import type { OwnMetric, ScannerHealth } from '../../native/scanner.ts';

export interface AgentNumbers {
  readonly webSocketClients: number;
  readonly backlog: { readonly carbon: Backlog; readonly others: Backlog };
  /** Null: in no cluster. */
  readonly packets: PacketCounts | null;
}

/** The agent's own metrics, in addition to those of its scanner. */
export function agentMetrics({ webSocketClients, backlog, packets }: AgentNumbers): readonly OwnMetric[] {
  const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0);
  return [
    { name: 'websocket.clients', kind: 'integer', value: webSocketClients },
    { name: 'carbon.queued', kind: 'integer', value: backlog.carbon.queued },
    { name: 'carbon.dropped', kind: 'counter', value: backlog.carbon.dropped },
    { name: 'push.queued', kind: 'integer', value: backlog.others.queued },
    { name: 'push.dropped', kind: 'counter', value: backlog.others.dropped },
    ...(packets === null
      ? []
      : ([
          { name: 'gossip.packets_received', kind: 'counter', value: packets.received },
          { name: 'gossip.packets_sent', kind: 'counter', value: packets.sent },
          { name: 'gossip.packets_refused', kind: 'counter', value: sum(Object.values(packets.refused)) },
        ] as const)),
  ];
}

/** The scanner's metrics for the exported file. The scanner adds them to the history itself. */
export function scannerMetrics(health: ScannerHealth): readonly OwnMetric[] {
  return [
    { name: 'scan.number', kind: 'counter', value: health.scans },
    { name: 'scan.missed', kind: 'counter', value: health.missedScans },
    { name: 'scan.duration', kind: 'integer', value: Math.round(health.lastScanMs * 1000) },
    { name: 'series.number', kind: 'integer', value: health.series },
    { name: 'series.refused', kind: 'counter', value: health.refusedSeries },
    { name: 'history.bytes', kind: 'integer', value: health.historyBytes },
  ];
}

export interface OwnExport {
  /** The names must equal those given to exportOwn(). */
  set(metrics: readonly OwnMetric[]): void;
  close(): void;
}

/**
 * Exports the agent's metrics like those of any program (clients/node) if CANTAL_PATH is set. Removes the variable, so
 * that child processes do not write the same files. The scanner still sees it, because it reads the initial
 * environment.
 */
export function exportOwn(
  environment: NodeJS.ProcessEnv,
  metrics: readonly OwnMetric[],
  warn: (line: string) => void,
): OwnExport | null {
  const path = environment.CANTAL_PATH;
  if (path === undefined || path === '') return null;
  delete environment.CANTAL_PATH;
  // The files have a fixed set of series, and those with labels come and go.
  const fixed = metrics.filter(({ labels }) => labels === undefined);
  const exported = new Map(
    fixed.map((metric) => {
      const { group = 'cantal', name, kind } = metric;
      return [keyOf(metric), metricOf(kind)({ metric: name, group })] as const;
    }),
  );
  let files: Exported;
  try {
    files = exportMetrics([...exported.values()], { path: path.replace(/\/+$/, '') });
  } catch (error) {
    // The agent can run without exporting its own metrics.
    warn(`CANTAL_PATH=${path}: the agent cannot export its own numbers: ${(error as Error).message}`);
    return null;
  }
  const set = (all: readonly OwnMetric[]): void => {
    for (const metric of all) exported.get(keyOf(metric))?.set(metric.value);
  };
  set(metrics);
  return { set, close: () => files.close() };
}

function keyOf({ group = 'cantal', name }: OwnMetric): string {
  return `${group} ${name}`;
}

function metricOf(kind: OwnMetric['kind']): (labels: Readonly<Record<string, string>>) => Counter | Integer | Float {
  switch (kind) {
    case 'counter':
      return (labels) => new Counter(labels);
    case 'integer':
      return (labels) => new Integer(labels);
    case 'float':
      return (labels) => new Float(labels);
    default:
      return kind satisfies never;
  }
}
