// Which series the archive keeps, and which value of a step.
import { groupBy } from '../../base/group-by.ts';
import type { Labels } from '../query/dataset.ts';
import type { NumberKind } from '../query/sample.ts';
import { isScraped } from '../scraped.ts';

export interface SeriesName {
  readonly labels: Labels;
  readonly kind: NumberKind;
}

/** Identifies a series across restarts. The scanner sorts the labels. */
export function keyOf({ kind, labels }: SeriesName): string {
  return JSON.stringify([kind, labels]);
}

export function nameOf(key: string): SeriesName {
  const [kind, labels] = JSON.parse(key) as [NumberKind, Labels];
  return { kind, labels };
}

/** For these metrics the lowest value is the notable one. */
const remainder = /^(memory\.(MemAvailable|MemFree|SwapFree)|fs\.(free|avail|files_free)|check\.ok|scrape\.up)$/;

/** A step keeps its peak. For a counter that is its last value, or the one before a reset. */
export function keepsLowest({ metric = '' }: Labels): boolean {
  return remainder.test(metric);
}

/** Adds a value to a step. NaN is a missing value. */
export function peakOf(peak: number, value: number, isLowest: boolean): number {
  return Number.isNaN(peak) || (isLowest ? value < peak : value > peak) ? value : peak;
}

const ofProcess =
  /^(vsize|rss|swap|(read|write)_bytes|(user|system)_time|num_(threads|fds)|(non)?voluntary_ctxt_switches)$/;
const ofCgroup = /^(cgroup|processes|psi)\./;
const keptOfCgroup =
  /^(cgroup\.(cpu\.(usage|throttled_time)|memory\.(working_set|max|events\.oom_kill)|io\.[rw]bytes|pids\.current)|processes\.(rss|(user|system)_time))$/;

/** Series that programs choose. They must not use up the space of the others. */
export const maxOfPrograms = 6_000;
const maxOfHost = 20_000;

/** Details that are numerous and short-lived, or that a total covers. */
function isDetail({ metric = '', cgroup, pid, process, cpu, interface: link }: Labels): boolean {
  if ((pid ?? process) !== undefined && ofProcess.test(metric)) return true;
  if (cgroup !== undefined && ofCgroup.test(metric)) return !keptOfCgroup.test(metric);
  if (link !== undefined && metric.startsWith('net.')) return !/\.(bytes|packets|errs|drop)$/.test(metric);
  return cpu !== undefined && metric.startsWith('cpu.');
}

/** Chooses the series to keep. Beyond a limit, the apps and cgroups with the most series are left out. */
export function chooseSeries<T extends SeriesName>(all: readonly T[]): { kept: readonly T[]; leftOut: number } {
  const wanted = all.filter(({ labels }) => !isDetail(labels));
  const isOfProgram = ({ labels }: T) => labels.pid !== undefined || isScraped(labels);
  const kept = [
    ...within(wanted.filter(isOfProgram), maxOfPrograms),
    ...within(
      wanted.filter((each) => !isOfProgram(each)),
      maxOfHost,
    ),
  ];
  return { kept, leftOut: wanted.length - kept.length };
}

function within<T extends SeriesName>(all: readonly T[], max: number): readonly T[] {
  if (all.length <= max) return all;
  const owners = groupBy(all, ({ labels }) => labels.app ?? labels.cgroup ?? labels.pid ?? labels.metric ?? '');
  return [...owners.values()]
    .sort((a, b) => a.length - b.length)
    .flat()
    .slice(0, max);
}
