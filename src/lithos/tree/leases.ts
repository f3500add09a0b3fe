// A container whose volume names a lease runs only until the time in the lease's file. Its knot enforces that
// (native/knot/lease.hpp), so the container also ends without a tree.
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { DesiredInstance } from '../instance/desired.ts';

/** PUT /v1/leases of tree.sock: the end of each lease on the boot clock. */
export type LeaseEnds = Readonly<Record<string, number>>;

/** CLOCK_BOOTTIME: it cannot be set, and continues during a suspend. */
export function bootClockMs(): number {
  return Math.floor(uptime() * 1_000);
}

/** The times of another boot mean nothing. */
function fileOf(runtimeDir: string, name: string): string {
  return join(runtimeDir, 'leases', `${name}.${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()}`);
}

function endIn(file: string): number {
  try {
    return Number(readFileSync(file, 'utf8')) || 0;
  } catch {
    return 0;
  }
}

/** A lease never gets shorter. */
export function extendLeases(runtimeDir: string, ends: LeaseEnds): void {
  const folder = join(runtimeDir, 'leases');
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(folder)) if (endIn(join(folder, name)) < bootClockMs()) rmSync(join(folder, name));
  for (const [name, endMs] of Object.entries(ends)) {
    const file = fileOf(runtimeDir, name);
    if (endMs > endIn(file)) replaceFile(file, `${endMs}\n`, { mode: 0o600, durable: false });
  }
}

/** The words for the knot's plan. Throws if a lease has ended. */
export function leaseWords(runtimeDir: string, { volumes = [] }: Pick<DesiredInstance, 'volumes'>): readonly string[] {
  return volumes.flatMap(({ path, expected }) => {
    if (!expected?.lease) return [];
    const file = fileOf(runtimeDir, expected.lease);
    if (endIn(file) > bootClockMs()) return ['lease-file', file];
    throw new Error(`the volume ${path} has no lease; this host must reach a leader and a majority of the hosts`);
  });
}
