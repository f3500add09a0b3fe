import type { Labels } from '../query/dataset.ts';

/** The Prometheus name of a metric: Prometheus data model, "Metric names and labels". */
export interface Family {
  /** In snake case (`[a-z_][a-z0-9_]*`), without the suffix `_total` of counters. */
  readonly name: string;
  /** The original name, such as `memory.MemFree`. */
  readonly original: string;
}

const prefix = 'cantal_';
/** Metrics in bytes whose names do not contain the unit. This also avoids gauges that end with `_total` (MemTotal). */
const inBytes =
  /^(memory\.(?!HugePages_)|cgroup\.memory\.(current|peak|max|high|working_set)$|cgroup\.swap\.|processes\.(vsize|rss|swap)$)/;
/** Reserved for histograms and summaries. */
const reservedLabels: ReadonlySet<string> = new Set(['le', 'quantile']);

/** The Prometheus name of a series, derived from its labels `metric` and `state`. */
export function familyOf(labels: Labels, counts: boolean): Family {
  const { metric, state } = labels;
  const original = metric ?? (state === undefined ? '' : 'state_since_seconds');
  const plain = prefix + (snakeCase(original) || 'unnamed');
  const name = inBytes.test(original) ? `${plain}_bytes` : plain;
  if (counts) return { name: name.replace(/_total$/, ''), original };
  return { name: name.endsWith('_total') ? `${name}_value` : name, original };
}

/**
 * All labels except `metric`, sorted, with names that are valid in Prometheus. If two names become equal, one gets a
 * number.
 */
export function labelsOf(labels: Labels): readonly (readonly [name: string, value: string])[] {
  const named = new Map<string, string>();
  for (const [label, value] of Object.entries(labels)) {
    if (label === 'metric') continue;
    const snake = snakeCase(label) || 'unnamed';
    const safe = reservedLabels.has(snake) || /^\d/.test(snake) ? `label_${snake}` : snake;
    let name = safe;
    for (let number = 2; named.has(name); number++) name = `${safe}_${number}`;
    named.set(name, value);
  }
  return [...named].sort(([a], [b]) => (a < b ? -1 : 1));
}

/**
 * `net.TcpExt.TCPOFOQueue` → `net_tcp_ext_tcpofo_queue`. A single capital letter stays with the next word
 * (`SReclaimable`, `DirectMap2M`), because alone it would look like a unit.
 */
function snakeCase(text: string): string {
  return text
    .replace(/([a-z])([A-Z])/g, '$1_$2')
    .replace(/([A-Z]{2,})([A-Z][a-z])/g, '$1_$2')
    .replace(/\bSec_/g, 'Secondary_')
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '_')
    .replace(/^_+|_+$/g, '');
}
