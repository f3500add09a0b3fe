// Decides how much a task may take, and explains each limit that ends one.
import { buildFloorBytes, cacheExcessBytes, type Space } from '../../../base/disk-budget.ts';
import { formatDuration } from '../../../base/durations.ts';
import { formatBytes } from '../../../base/quantities.ts';
import type { TaskEnd } from '../task.ts';

const mebibyte = 2 ** 20;
const gibibyte = 2 ** 30;

/** Processes and threads. An app has the same limit. */
export const maxPids = 4096;
/** Less cannot even start the program. */
export const minMemoryBytes = 96 * mebibyte;
export const minDiskBytes = 64 * mebibyte;

export interface HostMemory {
  readonly totalBytes: number;
  readonly availableBytes: number;
}

export function hostMemoryIn(meminfo: string): HostMemory {
  const bytes = (name: string): number => 1024 * Number(new RegExp(`^${name}: +(\\d+)`, 'm').exec(meminfo)?.[1] ?? 0);
  return { totalBytes: bytes('MemTotal'), availableBytes: bytes('MemAvailable') };
}

/** For apps that grow, and for the files that they have cached. */
function headroomBytes({ totalBytes }: HostMemory): number {
  return Math.min(Math.max(0.15 * totalBytes, 192 * mebibyte), 4 * gibibyte);
}

export function spareMemoryBytes(memory: HostMemory): number {
  return Math.max(0, Math.floor((memory.availableBytes - headroomBytes(memory)) / mebibyte) * mebibyte);
}

/** Long before the kernel kills anything, a host without memory stalls, because it reads its programs again and again. */
export function isMemoryShort(memory: HostMemory): boolean {
  return memory.availableBytes < headroomBytes(memory) / 2;
}

export interface ConnectionLimits {
  /** The descriptors of slirp4netns, which has one for each connection. */
  readonly open: number;
  /** New connections of TCP, and separately all packets of other protocols. */
  readonly burst: number;
  readonly perSecond: number;
}

/** How long the host tracks a connection that has ended or got no answer. */
const trackedSeconds = 120;
/** Together with the open connections, less than half of the usual 28232 ephemeral ports. */
const maxTracked = 8000;

/** Apps need the same table and the same ports. `tableSize` is nf_conntrack_max; null: the host tracks nothing yet. */
export function connectionLimits(tableSize: number | null): ConnectionLimits {
  const tracked = Math.min((tableSize ?? Number.POSITIVE_INFINITY) / 6, maxTracked);
  return {
    open: Math.ceil(tracked / 2),
    burst: Math.ceil(tracked / 4),
    perSecond: Math.ceil((0.75 * tracked) / trackedSeconds),
  };
}

export interface Disks {
  /** Without the space that the builder's disk will take when its writes arrive. */
  readonly host: Space;
  readonly own: Space;
  /** The share of the inodes of the builder's disk. */
  readonly freeInodes: number;
}

/** Caches go before the disk is full, because a build can write faster than they are deleted. */
export function needsRoom({ host, own, freeInodes }: Disks): boolean {
  return cacheExcessBytes(host) > 0 || own.freeBytes < own.bytes / 4 || freeInodes < 0.25;
}

/** A step that has met the hard limit would delete its files before anybody sees why it has failed. */
export function isDiskFull({ own, freeInodes }: Disks): boolean {
  return own.freeBytes < Math.min(own.bytes / 8, 512 * mebibyte) || freeInodes < 0.02;
}

export function isHostFull({ host }: Pick<Disks, 'host'>): boolean {
  return host.freeBytes < buildFloorBytes(host);
}

export type Breach =
  | { readonly kind: 'memory'; readonly bytes: number; readonly isSet: boolean }
  | { readonly kind: 'host-memory' | 'host-disk' | 'long-line' | 'cancelled' }
  | { readonly kind: 'disk'; readonly bytes: number }
  | { readonly kind: 'time'; readonly ms: number };

function doubled(bytes: number): string {
  return `${Math.ceil((2 * bytes) / gibibyte)}Gi`;
}

/** A set limit would not help a host without memory, because the build ends when the host is short. */
export const memoryAdvice = 'To see what apps take: stellwerk apps top --all';

export function endOf(breach: Breach, host: string): TaskEnd {
  const end = (cause: TaskEnd['cause'], text: string): TaskEnd => ({ exit: null, cause, text });
  const elsewhere = 'or build on another host';
  switch (breach.kind) {
    case 'memory': {
      const size = formatBytes(breach.bytes);
      const raise = `stellwerk builder enable --memory ${doubled(breach.bytes)}`;
      if (breach.isSet)
        return end('memory', `the build needs more memory than its limit of ${size}. To raise it: ${raise}`);
      const what =
        breach.bytes < minMemoryBytes
          ? `${host} has no memory to spare for a build`
          : `the build needs more memory than the ${size} that ${host} can spare`;
      return end('memory', `${what}. Free memory there, ${elsewhere}. ${memoryAdvice}`);
    }
    case 'host-memory':
      return end(
        'memory',
        `${host} is short of memory, and its apps come before the build. Free memory there, ${elsewhere}. ${memoryAdvice}`,
      );
    case 'disk':
      return end(
        'disk',
        `the build needs more disk space than the limit of ${formatBytes(breach.bytes)}. To raise it: stellwerk builder enable --disk ${doubled(breach.bytes)}`,
      );
    case 'host-disk':
      return end(
        'disk',
        `the disk of ${host} is nearly full, and the build must leave its reserve. Free space there, ${elsewhere}. To see what takes it: stellwerk hosts disk ${host}`,
      );
    case 'time':
      return end(
        'time',
        `the build has reached its time limit of ${formatDuration(breach.ms)}. To raise it: stellwerk builder enable --time ${Math.ceil((2 * breach.ms) / 3_600_000)}h`,
      );
    case 'long-line':
      return end('lost', 'the build has written a line that is too long for the builder. Shorten its output');
    case 'cancelled':
      return end('cancelled', 'the build was cancelled');
    default:
      return breach satisfies never;
  }
}

export const pidsText = `the build has reached its limit of ${maxPids} processes and threads. Let it run fewer jobs at once`;
