import type { ProcessRow } from '../../native/scanner.ts';
import type { MachineUsage } from '../usage.ts';
import type { Traffic } from './network.ts';

/** How often the largest consumers are recorded. */
export const recordedEveryMs = 10_000;

export const resources = ['memory', 'cpu', 'disk', 'network', 'files'] as const;
export type Resource = (typeof resources)[number];

export interface Used {
  /** Resident set in bytes. Shared pages count in each process. */
  readonly memory: number;
  /** Share of one core since the moment before; null: not known. */
  readonly cpu: number | null;
  /** Bytes per second, read and written; null: not known. */
  readonly disk: number | null;
  /** Bytes per second, received and sent, of the process's own network namespace; null: not known. */
  readonly network: number | null;
  /** Open files; null: not known. */
  readonly files: number | null;
}

export interface RecordedProcess {
  readonly pid: number;
  /** Clock ticks since boot. Together with the pid it identifies a process. */
  readonly startTime: number;
  readonly startTimestamp: number;
  readonly name: string;
  readonly command: string;
  readonly uid: number;
  readonly cgroup: string | null;
  readonly container: string | null;
  readonly runtime: string | null;
}

export interface ProcessUse {
  readonly process: RecordedProcess;
  readonly used: Used;
}

/** The sum over all processes of one program or one cgroup. */
export interface GroupUse {
  readonly name: string;
  readonly processes: number;
  readonly used: Used;
}

/** The largest consumers at one scan. */
export interface Moment {
  /** The number of the scan. */
  readonly scan: number;
  readonly machine: MachineUsage;
  readonly processes: readonly ProcessUse[];
  readonly programs: readonly GroupUse[];
  readonly cgroups: readonly GroupUse[];
}

export interface Observed {
  /** Of a clock that nobody sets. */
  readonly uptimeMs: number;
  readonly rows: readonly ProcessRow[];
  /** By pid. */
  readonly traffic?: ReadonlyMap<number, Traffic>;
  readonly machine: MachineUsage;
}

/** Keeps the largest consumers after the processes have ended. */
export interface UsageRecord {
  /** Calls `observe` for the scans that are recorded. */
  scanned(scan: number, observe: () => Observed): void;
  /** Oldest first. */
  moments(): readonly Moment[];
}

export interface RecordOptions {
  readonly everyScans: number;
  readonly maxMoments: number;
}

/** For each resource. */
const maxConsumers = 8;
/** Command lines can have megabytes. */
const maxCommandLength = 300;
/** See usage.ts. */
const msPerTick = 10;

interface Counted {
  readonly process: RecordedProcess;
  readonly ticks: number;
  readonly bytes: number | null;
  readonly traffic: Traffic | undefined;
}

/** A moment refers to its scan, not to a time, so that it stays correct when the clock is set. */
export function usageRecord({ everyScans, maxMoments }: RecordOptions): UsageRecord {
  const moments: Moment[] = [];
  let before: { readonly uptimeMs: number; readonly counted: ReadonlyMap<number, Counted> } | null = null;

  return {
    scanned(scan, observe) {
      const last = moments.at(-1);
      if (last !== undefined && scan - last.scan < everyScans) return;
      const { uptimeMs, rows, machine, traffic } = observe();
      const elapsedMs = before === null ? null : uptimeMs - before.uptimeMs;
      const counted = new Map<number, Counted>();
      const all = rows.map((row): ProcessUse => {
        const seen = before?.counted.get(row.pid);
        const old = seen?.process.startTime === row.startTime ? seen : undefined;
        const now = countedOf(row, old, traffic?.get(row.pid));
        counted.set(row.pid, now);
        return { process: now.process, used: usedOf(row, now, old, elapsedMs) };
      });
      before = { uptimeMs, counted };
      moments.push({
        scan,
        machine,
        processes: largest(all),
        programs: largest(sums(all, ({ name }) => name)),
        cgroups: largest(sums(all, ({ cgroup }) => cgroup)),
      });
      if (moments.length > maxMoments) moments.shift();
    },
    moments: () => moments,
  };
}

/** Uses the former description again while it holds, because most processes are in many moments. */
function countedOf(row: ProcessRow, old: Counted | undefined, traffic: Traffic | undefined): Counted {
  const command = row.cmdline.slice(0, maxCommandLength).replaceAll('\0', ' ').trim();
  const isSame =
    old !== undefined &&
    old.process.name === row.name &&
    old.process.command === command &&
    old.process.cgroup === row.cgroup &&
    old.process.uid === row.uid;
  const { pid, startTime, startTimestamp, name, uid, cgroup, container, runtime } = row;
  return {
    process: isSame ? old.process : { pid, startTime, startTimestamp, name, command, uid, cgroup, container, runtime },
    traffic,
    ticks: row.userTime + row.systemTime,
    bytes: row.readBytes === null || row.writeBytes === null ? null : row.readBytes + row.writeBytes,
  };
}

/** A process that the moment before did not have is new, so that its counters began at 0. */
function usedOf(row: ProcessRow, now: Counted, old: Counted | undefined, elapsedMs: number | null): Used {
  const perMs = (value: number | null, former: number | null): number | null =>
    elapsedMs === null || elapsedMs <= 0 || value === null || former === null
      ? null
      : Math.max(0, value - former) / elapsedMs;
  const ticks = perMs(now.ticks, old?.ticks ?? 0);
  const bytes = perMs(now.bytes, old === undefined ? 0 : old.bytes);
  // A namespace may be older than the process, so its counters need two readings.
  const isSameNetwork = now.traffic?.namespace === old?.traffic?.namespace;
  const traffic = isSameNetwork ? perMs(now.traffic?.bytes ?? null, old?.traffic?.bytes ?? null) : null;
  return {
    memory: row.rss,
    cpu: ticks === null ? null : ticks * msPerTick,
    disk: bytes === null ? null : bytes * 1000,
    network: traffic === null ? null : traffic * 1000,
    files: row.fds,
  };
}

function sums(all: readonly ProcessUse[], nameOf: (process: RecordedProcess) => string | null): readonly GroupUse[] {
  const groups = new Map<string, GroupUse>();
  for (const { process, used } of all) {
    const name = nameOf(process);
    if (name === null) continue;
    const held = groups.get(name);
    groups.set(name, {
      name,
      processes: (held?.processes ?? 0) + 1,
      used: {
        memory: (held?.used.memory ?? 0) + used.memory,
        cpu: plus(held?.used.cpu ?? null, used.cpu),
        disk: plus(held?.used.disk ?? null, used.disk),
        network: plus(held?.used.network ?? null, used.network),
        files: plus(held?.used.files ?? null, used.files),
      },
    });
  }
  return [...groups.values()];
}

function plus(a: number | null, b: number | null): number | null {
  return a === null ? b : a + (b ?? 0);
}

/** Those with the highest value of any resource. */
function largest<T extends { readonly used: Used }>(all: readonly T[]): readonly T[] {
  const chosen = new Set<T>();
  for (const resource of resources) {
    const amount = ({ used }: T) => used[resource] ?? 0;
    const users = all.filter((each) => amount(each) > 0).sort((a, b) => amount(b) - amount(a));
    for (const each of users.slice(0, maxConsumers)) chosen.add(each);
  }
  return [...chosen];
}
