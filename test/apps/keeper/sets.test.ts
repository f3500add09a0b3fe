import { expect, it } from 'vitest';
import type { Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { expired } from '../../../src/apps/storage/model/retention.ts';
import { keptMembers, leadOf } from '../../../src/apps/storage/model/sets.ts';

const minute = 60_000;

it('keeps a complete set in each period, although later snapshots for a copy have only one volume', () => {
  let volumes: Snapshot[][] = [[], []];
  const take = (index: number, atMs: number, others?: string[]) => {
    const meta = { id: `${index}-${atMs}`, atMs, volume: { id: `v${index}`, generation: 1 }, origin: 'a', content: {} };
    volumes[index]!.push({
      ...meta,
      firstId: 0,
      reason: 'timer',
      kind: 'subvolume',
      marks: [],
      holds: [],
      ...(others && { set: { others } }),
    });
  };
  const endMs = 5 * 60 * minute;
  for (let atMs = 0; atMs < endMs; atMs += minute) {
    take(0, atMs, [`1-${atMs}`]);
    take(1, atMs, [`0-${atMs}`]);
    take(0, atMs + 50_000);
    const nowMs = atMs + 55_000;
    const members = keptMembers(volumes.flat(), nowMs);
    volumes = volumes.map((snapshots) => {
      const due = expired({ snapshots, last: snapshots.at(-1)!.id, nowMs });
      return snapshots.filter((each) => !due.includes(each) || members.has(each.id));
    });
  }
  const [copied = [], other = []] = volumes;
  expect(other.filter((each) => !copied.some((partner) => leadOf([each, partner])))).toEqual([]);
  expect(other.length).toBeGreaterThan(25);
  expect(copied.length).toBeLessThanOrEqual(2 * other.length + 2);
});
