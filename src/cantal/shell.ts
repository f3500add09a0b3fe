import { readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { type Exported, type ExportRequest, exportMetrics } from '../native/export.ts';
import type { ProcessRow, Scanner, ScannerHealth } from '../native/scanner.ts';
import { archiveIn } from './archive/reader.ts';
import { type ArchiveStatus, startRecorder } from './archive/recorder.ts';
import { concernsOf } from './concerns.ts';
import type { Budget } from './query/cost.ts';
import type { Labels, TipJson } from './query/dataset.ts';
import { type Evaluated, evaluate } from './query/evaluate.ts';
import { type Following, follow } from './query/follow.ts';
import type { Regex } from './query/regex.ts';
import { checkRules } from './query/rule.ts';
import { sampleToJson } from './query/sample.ts';
import type { SeriesSource } from './query/source.ts';
import { scannerSource } from './scanner-source.ts';
import { type SelfReport, selfReporter } from './self-report.ts';
import { restoreHistory, type Storage, type StorageStatus, startStorage } from './storage.ts';
import { type ThreadsReport, threadsReporter } from './threads-report.ts';
import type { TimedMoment } from './top/answer.ts';
import { trafficReader } from './top/network.ts';
import { recordedEveryMs, usageRecord } from './top/record.ts';
import { type Unreadable, unreadable } from './unreadable.ts';
import {
  type ContainerAsked,
  type ContainerUsage,
  levelOrRate,
  type MachineUsage,
  machineUsage,
  type ProcessTree,
  processTree,
  usageOf,
} from './usage.ts';

export interface CantalOptions {
  /** Must not be started yet: startCantal starts it, and stop() stops it. */
  readonly scanner: Scanner;
  /** The scanner's interval in ms. If the last scan is three intervals old, the scanner counts as unhealthy. */
  readonly intervalMs: number;
  readonly version: string;
  /** The mount point of proc(5); default /proc. */
  readonly procRoot?: string;
  /** Where the history is stored to survive a restart; default: nowhere. */
  readonly store?: { readonly folder: string; readonly keepHistoryMs: number; readonly ended?: (error: Error) => void };
  /** Where the long history is; default: nowhere. Without `maxBytes`, another thread writes it. */
  readonly archive?: { readonly folder: string; readonly maxBytes?: number } | undefined;
  /** Whether consumers() has a record; default: no. */
  readonly recordsConsumers?: boolean;
  /** A burst of new series may take a moment to appear, but does not block this thread; default: no. */
  readonly onControlLoop?: boolean;
  /** Logs each refused file once; default: no log. */
  readonly log?: (message: string) => void;
}

export type Answer =
  | Extract<Evaluated, { readonly kind: 'values' }>
  /** `path` identifies the part of the rules that cannot be answered. */
  | { readonly kind: 'refused'; readonly path: string; readonly reason: string };

/** The newest value of a series: labels, [kind, value], time. */
export interface MetricTip {
  readonly labels: Labels;
  readonly value: TipJson[1];
  readonly timestamp: number;
}

export interface SeriesAnomaly {
  readonly labels: Labels;
  /** Distance from its mean in standard deviations; negative: lower than usual. */
  readonly score: number;
  /** Start of the anomaly in milliseconds since the epoch. */
  readonly since: number;
  /** Why a person should look at it. Absent for most anomalies. */
  readonly concern?: string;
}

export interface SampledSeries {
  /** The newest sample. */
  readonly tip: MetricTip;
  readonly samples: readonly (readonly [timestampMs: number, value: number | string])[];
}

export interface CantalStatus {
  readonly version: string;
  /** In milliseconds since the epoch, like all times but `boot_time`. */
  readonly startup_time: number;
  readonly current_time: number;
  /** Seconds since the epoch, as the kernel and the original tell it. */
  readonly boot_time: number;
  /** Duration of the newest scan in ms. */
  readonly scan_duration: number;
  readonly scan_time: number;
  /** The last snapshot of the history on disk; null: none yet, or the history is not stored. */
  readonly storage: StorageStatus | null;
  /** The long history; null: there is none. */
  readonly archive: ArchiveStatus | null;
  readonly self_report: SelfReport;
  readonly threads_report: ThreadsReport;
  readonly processes: number;
  /** Data that this user may not read. */
  readonly unreadable: readonly Unreadable[];
  readonly health: ScannerHealth;
}

export interface Cantal {
  /** `rules` is {ID: rule} in its JSON form. Samples read are taken from the budget. */
  query(rules: unknown, budget?: Budget): Answer;
  /** Evaluates the same rules repeatedly. Each answer omits what the previous ones contained. */
  follow(
    rules: unknown,
  ): Extract<Answer, { readonly kind: 'refused' }> | { readonly kind: 'followed'; next(budget?: Budget): Following };
  /** Calls the listener after each scan with the scan's number. Returns a function that unsubscribes. */
  onScan(listener: (generation: number) => void): () => void;
  status(): CantalStatus;
  /** Duration of the newest scan. */
  scanMs(): number;
  /** The part of the status that is cheap to compute. The number of processes may be some scans old. */
  brief(): Pick<CantalStatus, 'startup_time' | 'scan_time' | 'scan_duration' | 'processes'>;
  /** When the host was started, in milliseconds since the epoch. */
  readonly bootTimeMs: number;
  /** Time since the newest scan began, in ms; Infinity: there was none. */
  scanAgeMs(): number;
  /** Whether the newest scan is less than three intervals old. */
  healthy(): boolean;
  processes(): readonly ProcessRow[];
  /** The newest values and states whose label `metric` (or `state`) matches. */
  metrics(passes: Regex): readonly MetricTip[];
  /** Writes an answer with all series without blocking the event loop. */
  exported(request: ExportRequest): Promise<Exported>;
  /** Series that behave differently from their recent past, largest score first. */
  anomalies(): readonly SeriesAnomaly[];
  /** The current data. It must not be kept. */
  moment(): SeriesSource;
  /**
   * Numeric series whose label matches, with their samples after a time, oldest first. Each series is read when the
   * iterator reaches it.
   */
  samplesSince(passes: Regex, sinceMs: number): Iterable<SampledSeries>;
  usageOfContainers(containers: readonly ContainerAsked[]): readonly ContainerUsage[];
  machineUsage(): MachineUsage;
  /** The largest consumers of the last hour, oldest first. Empty without `recordsConsumers`. */
  consumers(): readonly TimedMoment[];
  /** Stops the scanning thread at once. Resolves when the last snapshot is on disk. */
  stop(): Promise<void>;
}

/** Three missed scans in a row indicate a real problem. */
const unhealthyAfterScans = 3;
/** How often the processes are counted, because that copies the whole table. */
const countedForScans = 15;
const recordedMs = 3_600_000;

export function startCantal({
  scanner,
  intervalMs,
  version,
  procRoot = '/proc',
  store,
  archive,
  recordsConsumers = false,
  onControlLoop = false,
  log = () => {},
}: CantalOptions): Cantal {
  const source = scannerSource(scanner, onControlLoop, archive && archiveIn(archive.folder, log));
  const { folder = '', maxBytes } = archive ?? {};
  const recorder = maxBytes === undefined ? null : startRecorder({ folder, maxBytes, moment: source.now, log });
  const listeners = new Set<(generation: number) => void>();
  const startupTime = Date.now();
  const bootTime = bootTimeMs(procRoot);
  const report = selfReporter();
  const threads = threadsReporter(() => scanner.health().storageUs);
  let table: { readonly generation: number; readonly rows: readonly ProcessRow[]; readonly tree: ProcessTree } | null =
    null;

  /** Copies the process table at most once per scan, and only on request. */
  const processes = () => {
    const { generation } = scanner.snapshot();
    if (table?.generation !== generation) {
      const rows = scanner.processes();
      table = { generation, rows, tree: processTree(rows) };
    }
    return table;
  };

  const storage = store === undefined ? null : openStorage(scanner, store, log);
  // Indexes the restored series before the node joins its cluster.
  if (onControlLoop) source.now();

  const consumers = usageRecord({
    everyScans: Math.max(1, Math.round(recordedEveryMs / intervalMs)),
    maxMoments: recordedMs / recordedEveryMs,
  });
  const trafficOf = trafficReader(procRoot);
  const observe = () => ({
    uptimeMs: performance.now(),
    rows: processes().rows,
    traffic: trafficOf(processes().rows),
    machine: machineUsage(source.now()),
  });

  scanner.start((generation) => {
    void storage?.scanned();
    void recorder?.scanned(scanner.snapshot().timestamp);
    if (recordsConsumers) consumers.scanned(generation, observe);
    for (const message of scanner.messages()) log(message);
    for (const listener of [...listeners]) listener(generation);
  });

  return {
    query(rules, budget) {
      const checked = checkRules(rules);
      if (checked.kind === 'bad') return { kind: 'refused', path: checked.path, reason: checked.reason };
      const evaluated = evaluate(checked.value, source.now(), budget);
      if (evaluated.kind === 'values') return evaluated;
      return { kind: 'refused', path: `rules.${evaluated.rule}`, reason: evaluated.reason };
    },
    follow(rules) {
      const checked = checkRules(rules);
      if (checked.kind === 'bad') return { kind: 'refused', path: checked.path, reason: checked.reason };
      const following = follow(checked.value);
      return { kind: 'followed', next: (budget) => following(source.now(), budget) };
    },
    onScan(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    status() {
      const health = scanner.health();
      return {
        version,
        startup_time: startupTime,
        current_time: Date.now(),
        boot_time: Math.round(bootTime / 1000),
        scan_duration: health.lastScanMs,
        scan_time: scanner.snapshot().timestamp,
        storage: storage?.status() ?? null,
        archive: recorder?.status() ?? null,
        self_report: report(),
        threads_report: threads(),
        processes: processes().rows.length,
        unreadable: unreadable(processes().rows),
        health,
      };
    },
    bootTimeMs: bootTime,
    scanMs: () => scanner.health().lastScanMs,
    brief() {
      const { generation, timestamp } = scanner.snapshot();
      const old = table === null || generation - table.generation > countedForScans;
      return {
        startup_time: startupTime,
        scan_time: timestamp,
        scan_duration: scanner.health().lastScanMs,
        processes: (old ? processes() : (table ?? processes())).rows.length,
      };
    },
    scanAgeMs: () => scanner.scanAgeMs(),
    healthy: () => scanner.scanAgeMs() < unhealthyAfterScans * intervalMs,
    processes: () => processes().rows,
    metrics: (passes) => tips(source.now(), passes),
    exported: (request) => exportMetrics(scanner, request),
    anomalies() {
      const now = source.now();
      const found = scanner.anomalies().flatMap(({ id, score, since }) => {
        const labels = now.index.labels(id);
        const lastedMs = (now.scanTimes[0] ?? since) - since;
        return labels === undefined ? [] : [{ labels, score, since, lastedMs, value: levelOrRate(now, id) }];
      });
      const concerns = concernsOf(found);
      return found
        .map(({ labels, score, since }, at) => ({
          labels,
          score,
          since,
          ...(concerns[at] && { concern: concerns[at] }),
        }))
        .sort((a, b) => Math.abs(b.score) - Math.abs(a.score));
    },
    moment: () => source.now(),
    samplesSince: (passes, sinceMs) => samplesSince(source.now(), passes, sinceMs),
    usageOfContainers(containers) {
      const now = source.now();
      const { rows, tree } = processes();
      return containers.map((container) => usageOf(now, rows, tree, container));
    },
    machineUsage: () => machineUsage(source.now()),
    consumers() {
      const { scanTimes } = source.now();
      const { generation } = scanner.snapshot();
      return consumers.moments().flatMap((moment) => {
        const time = scanTimes[generation - moment.scan];
        return time === undefined ? [] : [{ ...moment, time }];
      });
    },
    async stop() {
      listeners.clear();
      scanner.stop();
      await Promise.all([storage?.stop(), recorder?.stop()]);
    },
  };
}

function openStorage(
  scanner: Scanner,
  store: NonNullable<CantalOptions['store']>,
  log: (message: string) => void,
): Storage {
  const options = { scanner, ...store, log };
  restoreHistory(options);
  return startStorage(options);
}

/** Runs one scan of a scanner that was not started, for the command line. */
export function scanTips(scanner: Scanner): readonly MetricTip[] {
  return tips(scannerSource(scanner).now(), () => true);
}

function tips(source: SeriesSource, passes: Regex): readonly MetricTip[] {
  const timestamp = source.scanTimes[0] ?? 0;
  const numbers = source.index.ids().flatMap((id): MetricTip[] => {
    const kind = source.kind(id);
    const labels = source.index.labels(id);
    if (kind === undefined || labels === undefined || !passes(nameOf(labels))) return [];
    const value = source.tip(id);
    return value === null ? [] : [{ labels, value: [kind, sampleToJson(value)], timestamp }];
  });
  const states = source.states().flatMap(({ labels, since, text, timestamp: seen }): MetricTip[] => {
    return passes(nameOf(labels)) ? [{ labels, value: ['State', [since, text]], timestamp: seen }] : [];
  });
  return [...numbers, ...states];
}

function* samplesSince(source: SeriesSource, passes: Regex, sinceMs: number): Generator<SampledSeries> {
  const end = source.scanTimes.findIndex((time) => time <= sinceMs);
  const scans = end < 0 ? source.scanTimes.length : end;
  for (const id of source.index.ids()) {
    const kind = source.kind(id);
    const labels = source.index.labels(id);
    if (kind === undefined || labels === undefined || !passes(nameOf(labels))) continue;
    const samples = source.history(id, scans).flatMap((sample, index) => {
      const value = sampleToJson(sample);
      return value === null ? [] : [[source.scanTimes[index] ?? 0, value] as const];
    });
    const [last] = samples;
    if (last !== undefined)
      yield { tip: { labels, value: [kind, last[1]], timestamp: last[0] }, samples: samples.reverse() };
  }
}

function nameOf(labels: Labels): string {
  return labels.metric ?? labels.state ?? '';
}

/** The line btime of /proc/stat. If it is not readable, computes the boot time from the uptime. */
function bootTimeMs(procRoot: string): number {
  try {
    const seconds = /^btime (\d+)$/m.exec(readFileSync(join(procRoot, 'stat'), 'utf8'))?.[1];
    if (seconds !== undefined) return Number(seconds) * 1000;
  } catch {
    // Not readable. The uptime is accurate to about a second.
  }
  return Math.round(Date.now() - uptime() * 1000);
}
