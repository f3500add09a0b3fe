// The size of the table of tracked connections (networking/nf_conntrack-sysctl.rst).
import { writeFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { readIfThere } from '../instance/state-dirs.ts';

export const trackingPrefix = '/proc/sys/net/netfilter/nf_conntrack_';

/** What the kernel chooses for a host with more than 4 GiB. */
const largeTable = 262_144;
/** An entry takes about 300 bytes, and only while it is in use. */
const memoryPerEntry = 4_096;

export function trackingSetting(name: 'max' | 'buckets'): number {
  return Number(readIfThere(trackingPrefix + name));
}

/**
 * The kernel gives a host with 1 GiB about 8000 entries, which 4000 requests fill. Its default is the number of buckets,
 * or four times that before Linux 5.15. Any other value is the operator's, and stays.
 */
export function wantedSize(max: number, buckets: number, memoryBytes: number): number {
  if (max === 0 || (max !== buckets && max !== 4 * buckets)) return max;
  return Math.max(max, Math.min(largeTable, Math.floor(memoryBytes / memoryPerEntry)));
}

export function enlargeTable(): void {
  const max = trackingSetting('max');
  const wanted = wantedSize(max, trackingSetting('buckets'), totalmem());
  if (wanted === max) return;
  try {
    writeFileSync(`${trackingPrefix}max`, `${wanted}`);
    writeFileSync(`${trackingPrefix}buckets`, `${wanted}`);
  } catch {
    // Only the first network namespace may change them. The limits follow from the size that the table has.
  }
}
