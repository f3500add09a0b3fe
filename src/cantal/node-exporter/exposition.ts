import type { MetricTip } from '../shell.ts';
import { type NodeMetric, nodeMetrics } from './names.ts';

export interface Machine {
  /** As uname(1) has them. */
  readonly nodename: string;
  readonly sysname: string;
  readonly release: string;
  readonly version: string;
  readonly machine: string;
  readonly bootTimeSeconds: number;
  readonly timeSeconds: number;
}

interface Sample extends Pick<NodeMetric, 'labels'> {
  readonly value: number;
}

interface Family {
  readonly type: NodeMetric['type'];
  readonly samples: Sample[];
}

/** The newest values in Prometheus' text format 0.0.4, with the names of node_exporter. */
export function nodeExposition(tips: readonly MetricTip[], machine: Machine): string {
  const families = new Map<string, Family>();
  const add = (name: string, type: NodeMetric['type'], sample: Sample): void => {
    const family = families.get(name) ?? { type, samples: [] };
    families.set(name, family);
    family.samples.push(sample);
  };
  const chips = new Set<string>();
  for (const { labels, value } of tips) {
    const number = Number(value[1]);
    if (value[1] === null || Number.isNaN(number)) continue;
    for (const { name, type, divisor, labels: own } of nodeMetrics(labels)) {
      add(name, type, { labels: own, value: number / divisor });
      if (own.chip !== undefined) chips.add(own.chip);
    }
  }
  for (const chip of chips) add('hwmon_chip_names', 'gauge', { labels: { chip, chip_name: chip }, value: 1 });
  const { bootTimeSeconds, timeSeconds, ...uname } = machine;
  add('uname_info', 'gauge', { labels: uname, value: 1 });
  add('boot_time_seconds', 'gauge', { labels: {}, value: bootTimeSeconds });
  add('time_seconds', 'gauge', { labels: {}, value: timeSeconds });
  return [...families]
    .map(([name, { type, samples }]) =>
      [
        `# TYPE node_${name} ${type}`,
        ...samples.map(({ labels, value }) => `node_${name}${labelText(labels)} ${value}`),
        '',
      ].join('\n'),
    )
    .join('');
}

function labelText(labels: Sample['labels']): string {
  const all = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value)}"`);
  return all.length === 0 ? '' : `{${all.join(',')}}`;
}

function escaped(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
