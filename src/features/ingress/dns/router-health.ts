// Decides from the probes of a router whether it belongs in DNS. Resolvers cache each change, so single failures do not count.

import type { Readiness } from '../../../apps/router/readiness.ts';
import { backoffMs } from '../../../base/backoff.ts';

export interface RouterHealth {
  /** `unknown`: it has failed since the watch began, but not for long enough. DNS keeps what it has. */
  readonly state: 'in' | 'out' | 'unknown';
  /** Whether each of the last probes has failed. */
  readonly failures: readonly boolean[];
  readonly readySinceMs: number | null;
  /** When failures have taken it out, within `memoryMs`. */
  readonly dropsMs: readonly number[];
}

export interface Probe {
  readonly readiness: Readiness;
  /** Gossip has lost the host too. */
  readonly isLost: boolean;
}

const [maxFailures, window] = [3, 5];
const memoryMs = 30 * 60_000;
const firstHoldMs = 9_000;
const repeatedHolds = { firstMs: 60_000, maxMs: 600_000 };

export const unknownHealth: RouterHealth = { state: 'unknown', failures: [], readySinceMs: null, dropsMs: [] };

export function healthAfter(before: RouterHealth, { readiness, isLost }: Probe, nowMs: number): RouterHealth {
  const hasFailed = readiness === 'down' || readiness === 'isolated';
  const next: RouterHealth = {
    state: before.state,
    failures: [...before.failures, hasFailed].slice(-window),
    readySinceMs: readiness === 'ready' ? (before.readySinceMs ?? nowMs) : null,
    dropsMs: before.dropsMs.filter((atMs) => nowMs - atMs < memoryMs),
  };
  if (readiness === 'drained') return { ...next, state: 'out' };
  if (!hasFailed) {
    if (next.state !== 'out') return { ...next, state: 'in' };
    return remainingHoldMs(next, nowMs) > 0 ? next : { ...next, state: 'in', failures: [] };
  }
  if (next.state === 'out' || (!isLost && next.failures.filter(Boolean).length < maxFailures)) return next;
  return { ...next, state: 'out', dropsMs: [...next.dropsMs, nowMs] };
}

/** How long a router that is out must still be ready. Each further drop doubles the time. */
export function remainingHoldMs({ readySinceMs, dropsMs }: RouterHealth, nowMs: number): number {
  const holdMs = dropsMs.length < 2 ? firstHoldMs : backoffMs(repeatedHolds, dropsMs.length - 1);
  return Math.max(0, (readySinceMs ?? nowMs) + holdMs - nowMs);
}
