import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Snapshot, SnapshotReason } from '../../../src/apps/storage/model/keeper-api.ts';
import { expendable, expired, type History, weekMs, withoutHold } from '../../../src/apps/storage/model/retention.ts';
import { growthOf } from '../../../src/apps/storage/pool/space.ts';

const [minute, hour, gibibyte] = [60_000, 3_600_000, 2 ** 30];

function snapshot(atMs: number, reason: SnapshotReason = 'timer', more: Partial<Snapshot> = {}): Snapshot {
  const marks = reason === 'timer' || reason === 'copy' ? [] : [{ reason, atMs }];
  const volume = { id: 'db', generation: 1 };
  return {
    id: `s${atMs}`,
    atMs,
    reason,
    volume,
    origin: 'a',
    content: {},
    firstId: 0,
    kind: 'subvolume',
    marks,
    holds: [],
    ...more,
  };
}

function remaining(history: History): readonly Snapshot[] {
  const gone = expired(history);
  return history.snapshots.filter((each) => !gone.includes(each));
}

const times = (snapshots: readonly Snapshot[]): readonly number[] => snapshots.map(({ atMs }) => atMs);

describe('thinning', () => {
  it('leaves minutes of the recent past and hours of a week', () => {
    let snapshots: readonly Snapshot[] = [];
    const nowMs = 8 * 24 * hour;
    for (let atMs = 0; atMs <= nowMs; atMs += atMs < nowMs - 3 * hour ? 10 * minute : minute)
      snapshots = remaining({ snapshots: [...snapshots, snapshot(atMs)], last: `s${atMs}`, nowMs: atMs });
    const gapAt = (ageMs: number): number => {
      const index = snapshots.findLastIndex(({ atMs }) => atMs <= nowMs - ageMs);
      return (snapshots[index + 1] as Snapshot).atMs - (snapshots[index] as Snapshot).atMs;
    };
    expect([10 * minute, hour, 12 * hour, weekMs - hour].map(gapAt)).toEqual([minute, 10 * minute, hour, 6 * hour]);
    expect(snapshots.length).toBeLessThan(80);
    expect(nowMs - (snapshots[1] as Snapshot).atMs).toBeLessThan(weekMs);
  });

  it('keeps the state of a long idle time for a week after the next change', () => {
    const history = { snapshots: [snapshot(0), snapshot(5 * weekMs)], last: `s${5 * weekMs}` };
    expect(expired({ ...history, nowMs: 6 * weekMs - 1 })).toEqual([]);
    expect(times(expired({ ...history, nowMs: 6 * weekMs }))).toEqual([0]);
  });

  it('keeps the snapshots of releases for a week, but lets them give way last', () => {
    const history = { snapshots: [snapshot(1, 'release'), snapshot(2), snapshot(3)], last: 's3', nowMs: hour };
    expect(times(remaining(history))).toEqual([1, 3]);
    expect(times(expendable(history))).toEqual([2, 3, 1]);
    expect(times(remaining({ ...history, nowMs: weekMs + 1 }))).toEqual([3]);
  });

  it.each(['restore', 'import', 'manual'] as const)(
    'keeps one of the reason %s for a week on a full disk',
    (reason) => {
      const history = { snapshots: [snapshot(1, reason), snapshot(2)], last: 's2' };
      expect(times(expendable({ ...history, nowMs: weekMs }))).toEqual([2]);
      expect(times(expired({ ...history, nowMs: weekMs + 1 }))).toEqual([1]);
    },
  );

  it.each([
    ['with the next one', hour],
    ['by a set whose other volumes have arrived late', 2],
  ])('keeps a copy for 30 s after it was replaced %s, because a recovery may have chosen it', (_, receivedAtMs) => {
    const former = snapshot(1, 'copy', { receivedAtMs: 1, holds: ['copy 1'] });
    const snapshots = [withoutHold(former, 'copy 1', hour), snapshot(2, 'copy', { receivedAtMs })];
    expect(expired({ snapshots, last: null, nowMs: hour + 29_000 })).toEqual([]);
    expect(times(expired({ snapshots, last: null, nowMs: hour + 30_000 }))).toEqual([1]);
  });

  it('keeps the end of a former generation for a week after the next has arrived', () => {
    const next = snapshot(3, 'copy', { volume: { id: 'db', generation: 2 } });
    const history = { snapshots: [snapshot(1), snapshot(2), next], last: null };
    expect(times(expendable({ ...history, nowMs: weekMs }))).toEqual([1]);
    expect(times(remaining({ ...history, nowMs: weekMs + 3 }))).toEqual([3]);
  });

  it('deletes all of a removed volume a week after the removal, and its files no earlier', () => {
    const removed = { removedAtMs: 3 * weekMs };
    const history = { snapshots: [snapshot(1, 'diverged', removed), snapshot(2, 'copy', removed)], last: null };
    expect(expendable({ ...history, nowMs: 4 * weekMs - 1 })).toEqual([]);
    expect(remaining({ ...history, nowMs: 4 * weekMs })).toEqual([]);
  });

  it('never deletes diverged data, a held snapshot, or the copy that has arrived last', async () => {
    const entry = fc.record({
      atMs: fc.nat(2 ** 31 - 1),
      reason: fc.constantFrom('copy', 'diverged', 'release'),
      isHeld: fc.boolean(),
    });
    const entries = fc.uniqueArray(entry, { selector: ({ atMs }) => atMs, minLength: 1 });
    await fc.assert(
      fc.property(entries, fc.nat(100), (arrivals, weeks) => {
        const all = arrivals.map(({ atMs, reason, isHeld }, receivedAtMs) =>
          snapshot(atMs, reason, { receivedAtMs, holds: isHeld ? ['backup'] : [] }),
        );
        const history = { snapshots: all.toSorted((a, b) => a.atMs - b.atMs), last: null, nowMs: weeks * weekMs };
        for (const gone of [...expired(history), ...expendable(history)])
          expect([gone.reason === 'diverged', gone.holds.length > 0, gone === all.at(-1)]).toEqual([
            false,
            false,
            false,
          ]);
      }),
    );
  });
});

describe('a pool file', () => {
  it('grows before it is nearly full, by no more than the host can spare', () => {
    expect(growthOf({ bytes: 2 * gibibyte, freeBytes: 1.9 * gibibyte }, 50 * gibibyte)).toBe(0);
    expect(growthOf({ bytes: 2 * gibibyte, freeBytes: gibibyte }, 50 * gibibyte)).toBe(gibibyte);
    expect(growthOf({ bytes: 100 * gibibyte, freeBytes: 0 }, 3 * gibibyte)).toBe(3 * gibibyte);
  });
});

it('lets the snapshots that a sender holds give way last, also after the last one of the live folder', () => {
  const held = [snapshot(1, 'copy', { holds: ['parent web2'] }), snapshot(2, 'copy', { holds: ['sending web2'] })];
  const history = { last: 's4', live: { id: 'db', generation: 1 }, nowMs: hour };
  const snapshots = [...held, snapshot(3, 'backup', { holds: ['backup'] }), snapshot(4)];
  expect(expendable({ ...history, snapshots }).map(({ id }) => id)).toEqual(['s4', 's1', 's2']);
  expect(expendable({ ...history, last: null, snapshots: held })).toEqual(held);
});
