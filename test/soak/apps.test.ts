import { describe, expect, it } from 'vitest';
import type { ProcessView, UpdateView } from '../../src/apps/model/api.ts';
import { seeded } from '../../src/base/random.ts';
import { drawSteps, stepKinds } from './apps/draw.ts';
import { type History, judge, reasonsIn, type StatusOutput, type Write } from './apps/judge.ts';

/** One write per second, whose id is the second: `+` is acknowledged, `-` has failed. */
function writesOf(pattern: string): readonly Write[] {
  return [...pattern].map((mark, id) => ({ id, atMs: id * 1000, failure: mark === '+' ? null : '503' }));
}

/** Without other reads, the last one finds all acknowledged writes. */
function brokenBy(pattern: string, more: Partial<History> = {}): readonly string[] {
  const writes = writesOf(pattern);
  const ids = writes.filter(({ failure }) => failure === null).map(({ id }) => id);
  return judge({ writes, reads: [{ atMs: pattern.length * 1000, ids }], statuses: [], ...more }).broken;
}

const saidAt = (reasons: readonly string[], ...times: readonly number[]): Partial<History> => ({
  statuses: times.map((second) => ({ atMs: second * 1000, reasons })),
});

describe('the judge of writes', () => {
  it('allows a failed write to be stored or not', () => {
    expect(brokenBy('+--+', { reads: [{ atMs: 9_000, ids: [0, 1, 3] }] })).toEqual([]);
  });

  it('reports an acknowledged write that is missing, once', () => {
    const reads = [8_000, 9_000].map((atMs) => ({ atMs, ids: [0, 3] }));
    expect(brokenBy('++++', { reads })).toEqual([
      'at 8.0 s the database lacked 2 of the acknowledged writes; the first is 1 of 1.0 s',
    ]);
  });

  it('reports a write that was missing for a while', () => {
    const reads = [
      { atMs: 8_000, ids: [] },
      { atMs: 9_000, ids: [0] },
    ];
    expect(brokenBy('+', { reads })).toHaveLength(1);
  });

  it('does not expect a write in a read that began before its acknowledgement', () => {
    const reads = [
      { atMs: 500, ids: [0] },
      { atMs: 9_000, ids: [0, 1] },
    ];
    expect(brokenBy('++', { reads })).toEqual([]);
  });

  it('does not pass a run that has shown nothing', () => {
    expect(brokenBy('---')).toEqual(['no write was acknowledged']);
    expect(brokenBy('++', { reads: [] })).toEqual(['2 of the acknowledged writes could not be read back']);
  });
});

describe('the judge of outages', () => {
  const outage = `+${'-'.repeat(50)}+`;

  it('gives status some time to notice one', () => {
    expect(brokenBy(`+${'-'.repeat(20)}+`)).toEqual([]);
    expect(brokenBy(outage, saidAt(['volume-lost'], 15, 30, 45))).toEqual([]);
  });

  it('reports one without a reason', () => {
    expect(brokenBy(outage, saidAt([], 15, 30, 45))).toEqual([
      'from 1.0 s to 50.0 s writes failed (503), and status gave no reason',
    ]);
  });

  it('reports one that outlasts its reason', () => {
    expect(brokenBy(outage, saidAt(['volume-lost'], 5, 10, 60))).toEqual([expect.stringMatching(/^from 10.0 s to 50/)]);
  });

  it('counts the failures of one router among working ones as an outage', () => {
    expect(brokenBy('++-'.repeat(10))).toHaveLength(1);
    expect(brokenBy('+++++++++-'.repeat(10))).toEqual([]);
  });
});

describe('the reasons in the output of status', () => {
  const statusOf = (process: Partial<ProcessView>, kind?: string, outcome = 'done'): StatusOutput => ({
    problems: kind === undefined ? [] : [{ kind, message: 'text' }],
    apps: [
      {
        processes: [{ name: 'db', ready: 1, wanted: 1, volumes: [{ name: 'data' }], ...process } as ProcessView],
        updates: [{ release: 2, outcome } as UpdateView],
      },
    ],
  });

  it.each([
    [statusOf({}), []],
    [statusOf({}, 'instance-killed'), []],
    [statusOf({}, 'volume-lost'), ['volume-lost: text']],
    [statusOf({}, undefined, 'running'), ['r2 is being deployed']],
    [statusOf({ ready: 0 }), ['db has 0 of 1 instances']],
    [statusOf({ ready: 0, wanted: 0 }), ['db has 0 of 0 instances']],
    [statusOf({ volumes: [] }), []],
    [{ ...statusOf({ volumes: [] }), idleVolumes: [{ name: 'data', kind: 'unused' }] }, ['data is unused']],
    [{ ...statusOf({}), idleVolumes: [{ name: 'data', kind: 'old-copy' }] }, []],
    [{ ...statusOf({}), idleVolumes: [{ name: 'renamed', kind: 'unused' }] }, []],
  ] as const)('are those that can explain an outage (%#)', (status, reasons) => {
    expect(reasonsIn(status, 'data')).toEqual(reasons);
  });
});

it('a seed draws the same steps again, and each round has every kind', () => {
  const round = (seed: number) => {
    const steps = drawSteps(seeded(seed));
    return stepKinds.map(() => steps.next().value);
  };
  expect(round(7)).toEqual(round(7));
  expect(round(7)).not.toEqual(round(8));
  expect(new Set(round(7).map(({ kind }) => kind))).toEqual(new Set(stepKinds));
});
