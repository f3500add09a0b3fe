import { describe, expect, it } from 'vitest';
import type { GuestEvent, Work } from './events.ts';
import { emptyLedger, record } from './ledger.ts';

const commit = (id: number, previous = id - 1): GuestEvent => ({ kind: 'commit', id, previous });
const rows = (ids: readonly number[], saved: readonly number[] = []): GuestEvent => ({ kind: 'rows', ids, saved });
const work: Work = { activity: 'restore', snapshot: 's', upTo: 1, marker: 2 };
const begun: GuestEvent = { kind: 'begun', work };
const acknowledged: GuestEvent = { kind: 'acknowledged', work };

function brokenAfter(...events: readonly GuestEvent[]): readonly string[] {
  return [commit(1), commit(2), ...events].reduce(record, emptyLedger).broken;
}

describe('the ledger of the soak of power cuts', () => {
  it('accepts a commit whose acknowledgement was cut off', () => {
    expect(brokenAfter(rows([1, 2, 3]))).toEqual([]);
  });

  it('finds a lost commit', () => {
    expect(brokenAfter(rows([1]))).toEqual(['1 commit(s) acknowledged and missing: 2']);
  });

  it('accepts either result of an interrupted restore', () => {
    expect(brokenAfter(begun, rows([1, 2]))).toEqual([]);
    expect(brokenAfter(begun, rows([1], [1, 2]))).toEqual([]);
  });

  it('finds an acknowledged restore that has not happened', () => {
    expect(brokenAfter(begun, acknowledged, rows([1, 2]))).toEqual([expect.stringContaining('present after')]);
  });

  it('finds undone commits that no snapshot has', () => {
    expect(brokenAfter(begun, acknowledged, rows([1]))).toEqual([expect.stringContaining('in no snapshot: 2')]);
  });

  it('lets a restore undo neither an earlier commit nor one of the restored database', () => {
    expect(brokenAfter(begun, rows([], [1, 2]))).toEqual([expect.stringContaining('missing: 1')]);
    expect(brokenAfter(begun, commit(3, 1), rows([1], [1, 2]))).toEqual([expect.stringContaining('missing: 3')]);
  });
});
