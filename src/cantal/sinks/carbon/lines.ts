import type { Labels } from '../../query/dataset.ts';
import { meanGrowth } from '../../query/fold.ts';
import type { SeriesSource } from '../../query/source.ts';
import type { GroupedProcess, Moment } from '../moment.ts';
import { blocksOf } from './blocks.ts';
import type { CarbonConfig } from './config.ts';
import { cleaned, level } from './path.ts';
import { type PathTable, pathTable } from './path-table.ts';

/**
 * Metrics of single processes that are sent as summed rates per group. USER_HZ is 100, so ticks per second are percent.
 */
const processRates: Readonly<Record<string, string>> = {
  user_time: 'user_cpu_percent',
  system_time: 'system_cpu_percent',
  read_bytes: 'read_bps',
  write_bytes: 'write_bps',
};

/** The lines for a receiver at one moment, joined into blocks; empty until there are two samples. */
export function carbonLines(moment: Moment, sink: CarbonConfig): readonly Uint8Array[] {
  const { source } = moment;
  const [newest] = source.scanTimes;
  if (newest === undefined || source.scanTimes.length < 2) return [];
  const seconds = Math.floor(newest / 1000);
  const host = sink.flatHostname ? level(moment.hostname) : cleaned(moment.hostname);
  const root = `cantal.${cleaned(moment.cluster ?? 'no-cluster')}.${host}`;
  const table = pathTable(source.index, JSON.stringify([root, sink]), (labels) => pathsOf(labels, sink, root));
  const others = new Map<number, number>();
  const add = (path: string, value: number): void => {
    const slot = table.paths.numberOf(path);
    others.set(slot, (others.get(slot) ?? 0) + value);
  };
  if (sink.enableCgroupStats) addProcesses(moment.processes, `${root}.cgroups`, add);
  if (sink.enableApplicationMetrics) {
    add(`${root}.apps.cantal.groups.gossip.num_peers`, moment.peers.known);
    add(`${root}.apps.cantal.groups.gossip.num_stale`, moment.peers.stale);
  }

  const sums = new Float64Array(table.paths.count).fill(Number.NaN);
  for (const [slot, value] of others) sums[slot] = value;
  addSeries(source, table, windowOf(source, sink.interval * 1000), sums);
  return blocksOf(table.paths, sums, seconds);
}

function addProcesses(rows: readonly GroupedProcess[], root: string, add: (path: string, value: number) => void): void {
  for (const { cgroup, vsize, rss, swap, threads } of rows) {
    if (cgroup === null) continue;
    const group = `${root}.${groupOf(cgroup)}`;
    add(`${group}.vsize`, vsize);
    add(`${group}.rss`, rss);
    add(`${group}.swap`, swap);
    add(`${group}.num_processes`, 1);
    add(`${group}.num_threads`, threads);
  }
}

/** One-off commands `lithos.X:cmd.NAME.PID` would otherwise create a new name for each run. */
function groupOf(cgroup: string): string {
  return cleaned(cgroup.replace(/^(lithos\..+:cmd\..+)\.\d+$/, '$1'));
}

function pathsOf(labels: Labels, sink: CarbonConfig, root: string): readonly string[] {
  const { metric, cgroup, pid, group, state, appname, device } = labels;
  if (metric === undefined) return [];
  if (pid === undefined) {
    // Series of a process name within the group are skipped, because they would be added to the whole group.
    if (!sink.enableControllerMetrics || cgroup === undefined || labels.process !== undefined) return [];
    const where = device === undefined ? '' : `.${level(device)}`;
    return [`${root}.cgroups.${groupOf(cgroup)}.controllers.${cleaned(metric.replace(/^cgroup\./, ''))}${where}`];
  }
  const rate = group === undefined && state === undefined ? processRates[metric] : undefined;
  if (rate !== undefined) {
    return sink.enableCgroupStats && cgroup !== undefined ? [`${root}.cgroups.${groupOf(cgroup)}.${rate}`] : [];
  }
  if (!sink.enableApplicationMetrics) return [];
  const owner =
    cgroup !== undefined
      ? `${root}.cgroups.${groupOf(cgroup)}`
      : appname !== undefined
        ? `${root}.apps.${cleaned(appname)}`
        : null;
  if (owner === null) return [];
  return [
    ...(state === undefined ? [] : [`${owner}.states.${cleaned(state)}.${cleaned(metric)}`]),
    ...(group === undefined ? [] : [`${owner}.groups.${cleaned(group)}.${cleaned(metric)}`]),
  ];
}

/** The times of the scans in the interval, and at least two. */
function windowOf({ scanTimes }: SeriesSource, intervalMs: number): readonly number[] {
  const oldest = (scanTimes[0] ?? 0) - intervalMs;
  const end = scanTimes.findIndex((time) => time < oldest);
  return scanTimes.slice(0, Math.max(2, end < 0 ? scanTimes.length : end));
}

/**
 * Adds a counter's mean growth per second in the window, and a gauge's newest value. Skips missing and infinite values.
 * Uses no closures, because V8 would compile them again at each interval.
 */
function addSeries(
  source: SeriesSource,
  { ids, slots }: PathTable,
  times: readonly number[],
  sums: Float64Array,
): void {
  for (let at = 0; at < ids.length; at++) {
    const id = ids[at]!;
    const sample = source.tip(id);
    if (sample === null) continue;
    const value =
      source.kind(id) === 'Counter'
        ? meanGrowth(source.floats(id, times.length) ?? source.history(id, times.length), times)
        : Number(sample);
    if (value !== null && Number.isFinite(value)) sums[slots[at]!] = (sums[slots[at]!] || 0) + value;
  }
}
