import { errorText } from '../../../base/error-text.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import { scrapeSchema } from './messages.ts';
import { cleaned, level, line } from './path.ts';

export interface BridgeNaming {
  /** Put before all names; may be empty. */
  readonly prefix: string;
  /** Includes the metrics of single processes. */
  readonly processes: boolean;
}

/** Labels that are part of the path to a metric instead of its end. */
const placed: ReadonlySet<string> = new Set([
  ...['metric', 'pid', 'cgroup', 'container', 'runtime', 'appname', 'state', 'group'],
]);

/**
 * Converts a reply of /v1/metrics.json (docs/reference/cantal-export.md, "For scrapers") to lines; returns a text with the reason if it
 * is invalid. The name of a metric is
 * `PREFIX.CLUSTER.HOST[.cgroups.GROUP|.apps.APPNAME][.states.STATE][.groups.GROUP].METRIC[.LABEL.VALUE …]`. Processes
 * with equal names are summed. Counters are sent as they are; Graphite's perSecond() computes rates.
 */
export function bridgeLines(reply: unknown, { prefix, processes }: BridgeNaming): readonly string[] | string {
  let scrape: Parsed<typeof scrapeSchema>;
  try {
    scrape = parse(scrapeSchema, reply);
  } catch (error) {
    return `not the answer of a cantal: ${errorText(error)}`;
  }
  const root = [...(prefix === '' ? [] : [cleaned(prefix)]), cleaned(scrape.cluster), level(scrape.host)].join('.');
  const sums = new Map<string, { readonly path: string; readonly seconds: number; value: number }>();
  for (const metric of scrape.metrics) {
    const labels = new Map(Object.entries(metric.labels));
    if (!processes && isOfProcess(labels)) continue;
    const path = `${root}.${pathOf(labels, metric.name)}`;
    for (const [time, number] of metric.samples ?? [[metric.timestamp, metric.value] as const]) {
      if (number === null) continue;
      const seconds = Math.floor(time / 1000);
      const key = `${path} ${time}`;
      const sum = sums.get(key);
      if (sum === undefined) sums.set(key, { path, seconds, value: number });
      else sum.value += number;
    }
  }
  return [...sums.values()].flatMap(({ path, value, seconds }) => line(path, value, seconds) ?? []);
}

/** The kernel's metrics of single processes have only these labels. */
const ofProcess: ReadonlySet<string> = new Set(['metric', 'pid', 'cgroup', 'container', 'runtime']);
function isOfProcess(labels: ReadonlyMap<string, string>): boolean {
  return labels.has('pid') && [...labels.keys()].every((name) => ofProcess.has(name));
}

function pathOf(labels: ReadonlyMap<string, string>, name: string): string {
  const part = (word: string, label: string): readonly string[] => {
    const value = labels.get(label);
    return value === undefined ? [] : [word, cleaned(value)];
  };
  const owner = labels.has('cgroup') ? part('cgroups', 'cgroup') : part('apps', 'appname');
  const others = [...labels].filter(([label]) => !placed.has(label)).sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    ...owner,
    ...part('states', 'state'),
    ...part('groups', 'group'),
    cleaned(labels.get('metric') ?? (name === '' ? 'unnamed' : name)),
    ...others.flatMap(([label, value]) => [level(label), level(value)]),
  ].join('.');
}
