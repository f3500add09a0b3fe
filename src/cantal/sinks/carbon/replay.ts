import { type Moment, momentAt } from '../moment.ts';
import type { CarbonConfig } from './config.ts';
import { carbonLines } from './lines.ts';

/**
 * Returns the lines for a receiver, interval by interval since its last one. A receiver that is up to date gets the
 * newest scan. After an interruption it gets the missed ones from the history, oldest first. Null: nothing is due yet.
 */
export function replayed(moment: () => Moment, config: CarbonConfig): () => readonly string[] | null {
  const periodMs = config.interval * 1000;
  const first = moment().source;
  let sentMs = first.scanTimes[0] ?? 0;
  let { movedMs } = first;
  return () => {
    for (;;) {
      const now = moment();
      sentMs += now.source.movedMs - movedMs;
      ({ movedMs } = now.source);
      const index = nextScan(now.source.scanTimes, sentMs, periodMs);
      if (index === null) return null;
      sentMs = now.source.scanTimes[index] ?? sentMs;
      const lines = carbonLines(momentAt(now, index), config);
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
