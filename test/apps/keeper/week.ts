// A week of timed snapshots of a database that rewrites its pages. bench/README.md has the results.
import type { Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { expired, weekMs } from '../../../src/apps/storage/model/retention.ts';

const [minuteMs, dayMs] = [60_000, 86_400_000];

/** For each hour of the eighth day, the pauses between the snapshots that retention has left, oldest first. */
export function pausesOfLastDay(): readonly (readonly number[])[] {
  const common = {
    reason: 'timer',
    origin: 'a',
    content: {},
    firstId: 0,
    kind: 'subvolume',
    marks: [],
    holds: [],
  } as const;
  const volume = { id: 'db', generation: 1 };
  let snapshots: readonly Snapshot[] = [];
  const hours: number[][] = [];
  for (let nowMs = 0; nowMs <= weekMs + dayMs; nowMs += minuteMs) {
    snapshots = [...snapshots, { ...common, volume, id: `s${nowMs}`, atMs: nowMs }];
    // Retention is due every minute, but what it leaves depends only on the present time.
    if (nowMs % (60 * minuteMs) !== 0) continue;
    const gone = new Set(expired({ snapshots, last: `s${nowMs}`, nowMs }));
    const left = snapshots.filter((each) => !gone.has(each));
    if (nowMs > weekMs) hours.push(left.slice(1).map(({ atMs }, index) => atMs - (left[index]?.atMs ?? 0)));
    snapshots = left;
  }
  return hours;
}

/** The share of the pages that has changed after a pause, if the writes of a day to random pages sum up to `perDay` times all. */
export function changedShare(pauseMs: number, perDay: number): number {
  return 1 - Math.exp((-perDay * pauseMs) / dayMs);
}

/** The versions of all pages, as a multiple of the pages. */
export function versionsOf(pauses: readonly number[], perDay: number): number {
  return pauses.reduce((sum, pauseMs) => sum + changedShare(pauseMs, perDay), 1);
}
