/**
 * TypeScript interface of the `scanner` addon (native/scanner, native/history).
 *
 * The scan runs on its own thread with its own data. Calls wait for it no longer than a pointer swap. Times are
 * milliseconds since the epoch. Kernel documentation: proc(5), cgroups(7), Documentation/admin-guide/cgroup-v2.rst.
 */
import { endianness } from 'node:os';
import { addressText } from '../base/address.ts';
import type { NativeFailure } from './container.ts';
import { loadAddon } from './load.ts';

export interface ScannerOptions {
  /** Time between two scans; default 2000. */
  readonly intervalMs: number;
  /** Default 3 600 000. */
  readonly keepHistoryMs: number;
  readonly procRoot: string;
  readonly sysRoot: string;
  /** Default 100 000. Further series are refused and counted. */
  readonly maxSeries: number;
  /**
   * Series for the metrics of single processes: `true` for each process, `by-name` for each name and cgroup, `false`
   * none. Sums for each cgroup (`processes.rss` and so on) always exist.
   */
  readonly processMetrics: boolean | 'by-name';
  /** Includes the processor time of each processor even if there are more than 64; default false. */
  readonly perCpu: boolean;
  /** Includes `psi.….avg10`, `.avg60` and `.avg300` in addition to the totals; default false. */
  readonly pressureAverages: boolean;
}

/** The values of `kinds` in a snapshot. */
export const SeriesKind = { counter: 0, integer: 1, float: 2, state: 3 } as const;

export interface SeriesKey {
  readonly id: number;
  readonly kind: number;
  /** Sorted by label name. */
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * Views of the newest finished scan without a copy, indexed by series id. They are valid until the next call of
 * snapshot(). `generation` shows whether the scan is still the same. Values are raw 64-bit words: u64 for counters, i64
 * for integers, f64 for floats (three views of the same bytes). `fresh[id]` is 1 if this scan has seen the series.
 */
export interface Snapshot {
  readonly generation: number;
  readonly timestamp: number;
  /** How far the clock was set since the first scan. All time stamps were moved by it, also those in the history. */
  readonly movedMs: number;
  readonly seriesCount: number;
  readonly unsigned: BigUint64Array;
  readonly signed: BigInt64Array;
  readonly float: Float64Array;
  readonly kinds: Uint8Array;
  readonly fresh: Uint8Array;
}

/** One series, newest sample first: `values[i]` belongs to `timestamps[i]`. NaN means missing. */
export interface SeriesHistory {
  readonly kind: number;
  readonly timestamps: Float64Array;
  /** Counters and integers beyond 2^53 lose precision here, but not in `exact`. */
  readonly values: Float64Array;
  readonly exact: BigInt64Array;
}

export interface ProcessRow {
  readonly pid: number;
  readonly ppid: number;
  readonly uid: number;
  readonly gid: number;
  readonly name: string;
  readonly state: string;
  readonly cmdline: string;
  readonly cgroup: string | null;
  /** The first 12 digits of the container id; null: not in a container with an id. */
  readonly container: string | null;
  /** docker, containerd, cri-o, podman, systemd-nspawn, lxc, lithos, libvirt. */
  readonly runtime: string | null;
  readonly vsize: number;
  readonly rss: number;
  readonly swap: number;
  readonly threads: number;
  /** Clock ticks since boot (field 22 of /proc/PID/stat). Together with the pid it identifies a process. */
  readonly startTime: number;
  readonly startTimestamp: number;
  /** Clock ticks. */
  readonly userTime: number;
  readonly systemTime: number;
  readonly childUserTime: number;
  readonly childSystemTime: number;
  readonly readBytes: number | null;
  readonly writeBytes: number | null;
  /** Number of open files, counted every fifth scan; null for kernel threads. */
  readonly fds: number | null;
  /** Context switches of the main thread; proc_pid_status(5). */
  readonly voluntarySwitches: number | null;
  readonly involuntarySwitches: number | null;
  /** 0 to 2000, read about once a minute; proc_pid_oom_score(5). */
  readonly oomScore: number | null;
}

export interface StateValue {
  readonly labels: Readonly<Record<string, string>>;
  readonly timestamp: number;
  /** When the state was entered; 0: it has ended. */
  readonly since: number;
  readonly text: string;
}

/** A series that behaves differently from its recent past. */
export interface AnomalyRow {
  /** Id of the series. */
  readonly id: number;
  /** Distance from its mean in standard deviations; negative: lower than usual. */
  readonly score: number;
  /** Time stamp of the scan in which the anomaly began. */
  readonly since: number;
}

export interface ScannerHealth {
  readonly scans: number;
  readonly missedScans: number;
  readonly lastScanMs: number;
  readonly phasesUs: Readonly<Record<string, number>>;
  readonly series: number;
  readonly refusedSeries: number;
  readonly historyBytes: number;
  readonly historySamples: number;
  readonly filesRead: number;
  /**
   * How far the newest time stamp is ahead of the clock. Usually 0, because time stamps follow the clock; it may differ
   * briefly after a start.
   */
  readonly clockAheadMs: number;
  /** Number of scans since the start with time stamps ahead of the clock. */
  readonly scansAhead: number;
  /** How often the clock was set since the first scan, and how far in total. */
  readonly clockSteps: number;
  readonly clockMovedMs: number;
  /** Refused values files by reason: their number and the newest message. */
  readonly rejected: Readonly<Record<string, { readonly count: number; readonly message: string }>>;
  /**
   * Data that this user could not read in the last scan, by file in /proc/PID (`io`, `environ`) or `cgroup`: the number
   * of processes or groups, and the system's reason.
   */
  readonly denied: Readonly<Record<string, { readonly count: number; readonly reason: string }>>;
  /** Processor time of saveHistory(), µs. */
  readonly storageUs: { readonly user: number; readonly system: number };
}

/** A metric that the program reports of itself. Counters and integers must be integers up to 2^53. */
export interface OwnMetric {
  /** Default: cantal. */
  readonly group?: string;
  readonly name: string;
  /** A series with labels ends with the first report that omits it. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly kind: 'counter' | 'integer' | 'float';
  readonly value: number;
}

/** In bytes. A page that n processes share counts as one nth for each (proc_pid_smaps(5)). */
export interface MemoryShare {
  readonly pss: number;
  readonly pssAnon: number;
  readonly pssFile: number;
  readonly pssShmem: number;
  readonly swapPss: number;
}

export interface RestoredHistory {
  /** Why nothing was restored; null: all samples that are recent enough were restored. */
  readonly problem: string | null;
  readonly series: number;
  readonly samples: number;
  /** How far the clock was set since the snapshot was saved. The time stamps were moved by it. 0 if it is not known. */
  readonly movedMs: number;
}

/** Recorded scans (native/history/journal.hpp). */
export interface JournalBytes {
  readonly bytes: Buffer;
  /** Offset from which the records can be read without earlier ones; null: none. */
  readonly stretchAt: number | null;
}

export interface RestoredJournal {
  /** Size of the valid records. Everything after them is damaged. */
  readonly bytes: number;
  /** Number of scans that the history did not have. */
  readonly scans: number;
  readonly samples: number;
}

export interface Scanner {
  /**
   * Starts the scanning thread. The callback runs on the event loop after each scan; if the loop is late, once for
   * several scans.
   */
  start(onScan: (generation: number) => void): void;
  stop(): void;
  /** Runs one scan on the calling thread, for `--once`, tests and benchmarks. Returns its duration in ms. */
  scanOnce(): number;
  snapshot(): Snapshot;
  /** The keys of the series with id >= from. */
  keysSince(from: number): readonly SeriesKey[];
  /** Null: no series has this id. */
  key(id: number): SeriesKey | null;
  /** Changes when a series is added or expires. */
  keyGeneration(): number;
  /** By id: changes when the id is reused for another series; 0: it is unused. */
  keyVersions(): Uint32Array;
  /** The last `samples` scans of a series (at most those kept); null if the id is unknown. */
  history(id: number, samples: number): SeriesHistory | null;
  /**
   * Fills `into` with the samples from the scan stamped `newestMs` backwards, newest first; NaN means missing. Returns
   * false, and leaves `into` undefined, if the series or scan does not exist or a number cannot represent an integer
   * exactly.
   */
  floats(id: number, newestMs: number, into: Float64Array): boolean;
  processes(): readonly ProcessRow[];
  states(): readonly StateValue[];
  /** The anomalies in the newest scan (native/history/watch.hpp). */
  anomalies(): readonly AnomalyRow[];
  health(): ScannerHealth;
  /**
   * Writes the history into an empty file (native/history/snapshot.hpp), on another thread. The file is incomplete if
   * there is a `failure`, or if `size` exceeds `maxBytes`.
   */
  saveHistory(fd: number, maxBytes: number): Promise<{ readonly size: number; readonly failure: NativeFailure | null }>;
  /** Restores the file of saveHistory(). Must be called before the first scan. Accepts any bytes. */
  restoreHistory(bytes: Buffer, nowMs: number): RestoredHistory;
  /**
   * The scans since the last call; recording starts with the first call. A new stretch begins after each saveHistory().
   */
  takeJournal(): JournalBytes;
  /** Adds scans that are newer than the restored history. Must be called before the first scan. Accepts any bytes. */
  restoreJournal(bytes: Buffer, nowMs: number): RestoredJournal;
  /** Time since the newest finished scan began, on a monotonic clock; Infinity: there was none. */
  scanAgeMs(): number;
  /** The times of the kept scans in milliseconds since the epoch, newest first. */
  scanTimes(): Float64Array;
  /** Adds metrics to each scan from the next one on, as `{"group":GROUP,"metric":NAME}`. A later call updates them. */
  report(metrics: readonly OwnMetric[]): void;
  /** Messages since the last call ("refused /x.meta line 3: …"), one for each version of a file. */
  messages(): readonly string[];
}

/** One TCP or UDP socket of this network namespace. */
export interface SocketRow {
  readonly protocol: 'tcp' | 'udp';
  readonly family: 4 | 6;
  /** "10.0.0.1:80", "[::1]:80" */
  readonly local: string;
  readonly remote: string;
  readonly localPort: number;
  readonly remotePort: number;
  /** 1 ESTABLISHED … 11 CLOSING, as in /proc/net/tcp. */
  readonly state: number;
  /** Bytes. */
  readonly receiveQueue: number;
  readonly sendQueue: number;
  readonly uid: number;
}

/** Of native/scanner/network/socket_table.hpp. */
const socketRecordBytes = 56;
const ipprotoUdp = 17;

/**
 * Reads the sockets through sock_diag(7) on another thread. If the kernel refuses, rejects with the system call and the
 * reason.
 */
export async function readSockets(): Promise<readonly SocketRow[]> {
  const bytes = await (loadAddon('scanner') as ScannerAddon).readSockets();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const rows: SocketRow[] = [];
  for (let at = 0; at < bytes.length; at += socketRecordBytes) rows.push(socketRow(bytes, view, at));
  return rows;
}

const littleEndian = endianness() === 'LE';

/** Formats addresses only on access, because of 200 000 sockets only a thousand are shown. */
function socketRow(bytes: Buffer, view: DataView, at: number): SocketRow {
  const family = bytes[at + 36] === 6 ? 6 : 4;
  const localPort = view.getUint16(at + 32, littleEndian);
  const remotePort = view.getUint16(at + 34, littleEndian);
  return {
    protocol: bytes[at + 37] === ipprotoUdp ? 'udp' : 'tcp',
    family,
    get local() {
      return hostPort(bytes.subarray(at, at + 16), family, localPort);
    },
    get remote() {
      return hostPort(bytes.subarray(at + 16, at + 32), family, remotePort);
    },
    localPort,
    remotePort,
    state: bytes[at + 38] ?? 0,
    receiveQueue: view.getUint32(at + 40, littleEndian),
    sendQueue: view.getUint32(at + 44, littleEndian),
    uid: view.getUint32(at + 48, littleEndian),
  };
}

function hostPort(address: Buffer, family: 4 | 6, port: number): string {
  return family === 4 ? `${addressText(address.subarray(0, 4))}:${port}` : `[${addressText(address)}]:${port}`;
}

/**
 * Reads the memory of a process including its share of shared pages, on another thread. Rejects with the system call
 * and the reason.
 */
export function readPss(pid: number, procRoot = '/proc'): Promise<MemoryShare> {
  return (loadAddon('scanner') as ScannerAddon).readPss(procRoot, pid);
}

/** A thread that ends the process if `beat` is not called in time. */
export interface StallWatch {
  beat(): void;
  stop(): void;
}

/**
 * If there is no beat for `limitMs`, the process prints a message to standard error and exits at once with `exitCode`.
 * The time does not count while the process or the machine is suspended.
 */
export function watchEventLoop(limitMs: number, exitCode: number): StallWatch {
  return (loadAddon('scanner') as ScannerAddon).watchEventLoop(limitMs, exitCode);
}

export interface NativeScanner extends Omit<Scanner, 'report'> {
  reportNumbers(
    metrics: readonly {
      readonly group: string;
      readonly name: string;
      readonly labels: OwnMetric['labels'] | undefined;
      readonly kind: number;
      readonly value: number;
    }[],
  ): void;
  /** New values for the metrics of the last list. Returns false unless they fit. */
  reportNumbers(values: Float64Array): boolean;
}

interface ScannerAddon {
  readSockets(): Promise<Buffer>;
  readPss(procRoot: string, pid: number): Promise<MemoryShare>;
  createScanner(options: ScannerOptions): NativeScanner;
  watchEventLoop(limitMs: number, exitCode: number): StallWatch;
}

export function createScanner(options: Partial<ScannerOptions> = {}): Scanner {
  const addon = loadAddon('scanner') as ScannerAddon;
  return typedScanner(
    addon.createScanner({
      intervalMs: 2000,
      keepHistoryMs: 3_600_000,
      procRoot: '/proc',
      sysRoot: '/sys',
      maxSeries: 100_000,
      processMetrics: true,
      perCpu: false,
      pressureAverages: false,
      ...options,
    }),
  );
}

export function typedScanner(native: NativeScanner): Scanner {
  let listed: readonly OwnMetric[] = [];
  return Object.assign(native, {
    report(metrics: readonly OwnMetric[]): void {
      // Passing the names and labels costs far more than passing the values.
      const isListed = metrics.length === listed.length && metrics.every((each, at) => isSameSeries(each, listed[at]));
      if (isListed && native.reportNumbers(new Float64Array(metrics.map(({ value }) => value)))) return;
      native.reportNumbers(
        metrics.map(({ group = 'cantal', name, labels, kind, value }) => ({
          group,
          name,
          labels,
          kind: SeriesKind[kind],
          value,
        })),
      );
      listed = metrics;
    },
  });
}

function isSameSeries(a: OwnMetric, b: OwnMetric | undefined): boolean {
  if (a === b) return true;
  if (a.name !== b?.name || a.group !== b.group || a.kind !== b.kind) return false;
  return a.labels === b.labels || JSON.stringify(a.labels) === JSON.stringify(b.labels);
}

/** Frees a large buffer now; the garbage collector may take minutes. The buffer is empty afterwards. */
export function freeBuffer(bytes: Buffer): void {
  (loadAddon('scanner') as { freeBuffer(bytes: Buffer): void }).freeBuffer(bytes);
}
