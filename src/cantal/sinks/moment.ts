import type { ProcessRow } from '../../native/scanner.ts';
import { type SeriesSource, sourceAt } from '../query/source.ts';

/** The data to send at one moment. */
export interface Moment {
  readonly source: SeriesSource;
  readonly processes: readonly GroupedProcess[];
  /** Null: the node is in no cluster. */
  readonly cluster: string | null;
  readonly hostname: string;
  readonly peers: { readonly known: number; readonly stale: number };
}

/** The values of a process that are summed for its group. */
export type GroupedProcess = Pick<ProcessRow, 'pid' | 'cgroup' | 'vsize' | 'rss' | 'swap' | 'threads'>;

/** A new receiver gets the scans after this time. Before the first scan, that excludes the restored history. */
export function startOf({ scanTimes }: SeriesSource, nowMs = Date.now()): number {
  return scanTimes[0] ?? nowMs;
}

/** The same at the scan `scanTimes[index]`, as far as the history contains it. Data about peers has no history. */
export function momentAt(moment: Moment, index: number): Moment {
  if (index === 0) return moment;
  const source = sourceAt(moment.source, index);
  return { ...moment, source, processes: pastProcesses(source) };
}

/** Names of the series of a process, and of the corresponding fields in the process table. */
const fields: Readonly<Record<string, 'vsize' | 'rss' | 'swap' | 'threads'>> = {
  vsize: 'vsize',
  rss: 'rss',
  swap: 'swap',
  num_threads: 'threads',
};

/** The process table exists only for the newest scan, but its values are also stored as series. */
function pastProcesses(source: SeriesSource): readonly GroupedProcess[] {
  const rows = new Map<string, { -readonly [Name in keyof GroupedProcess]: GroupedProcess[Name] }>();
  for (const metric of Object.keys(fields)) {
    for (const id of source.index.withLabel('metric', metric)) {
      const { pid, cgroup, ...others } = source.index.labels(id) ?? {};
      const field = fields[metric];
      // An application's metric may have the same name, but has additional labels.
      if (pid === undefined || cgroup === undefined || field === undefined || Object.keys(others).length > 1) continue;
      const value = source.tip(id);
      if (value === null) continue;
      const row = rows.get(pid) ?? { pid: Number(pid), cgroup, vsize: 0, rss: 0, swap: 0, threads: 0 };
      row[field] = Number(value);
      rows.set(pid, row);
    }
  }
  return [...rows.values()];
}
