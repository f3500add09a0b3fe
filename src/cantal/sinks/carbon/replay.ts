import type { SeriesSource } from '../../query/source.ts';
import { startOf } from '../moment.ts';
import type { MoreLines } from './connection.ts';

/**
 * Returns the lines for a receiver, interval by interval since its last one. A receiver that is up to date gets the
 * newest scan. After an interruption it gets the missed ones from the history, oldest first. Null: nothing is due yet.
 */
export function replayed(
  source: () => SeriesSource,
  periodMs: number,
  linesAt: (scanMs: number | null) => Promise<readonly Uint8Array[]>,
): MoreLines {
  const first = source();
  let sentMs = startOf(first);
  let { movedMs } = first;
  return async () => {
    for (;;) {
      const now = source();
      sentMs += now.movedMs - movedMs;
      ({ movedMs } = now);
      const index = nextScan(now.scanTimes, sentMs, periodMs);
      if (index === null) return null;
      const scanMs = now.scanTimes[index] ?? sentMs;
      const lines = await linesAt(index === 0 ? null : scanMs);
      sentMs = scanMs;
      if (lines.length > 0) return lines;
    }
  };
}

/** Index of the scan to send after the one of `sentMs`; the times are newest first. */
export function nextScan(times: readonly number[], sentMs: number, periodMs: number): number | null {
  const [newest] = times;
  // Timers and scans are not synchronised, so half an interval early is accepted.
  if (newest === undefined || newest - sentMs < periodMs / 2) return null;
  if (newest - sentMs < 1.5 * periodMs) return 0;
  const due = times.findIndex((time) => time <= sentMs + periodMs);
  const next = due < 0 ? times.length - 1 : due;
  if ((times[next] ?? 0) > sentMs) return next;
  // Scans are missing here, so the first one after the gap comes next.
  const after = times.findIndex((time) => time <= sentMs);
  return after <= 0 ? null : after - 1;
}
