import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { emptyPlots, mergePlots, nextSince, plotWindowMs } from '../../web/src/charts/plot-merge.ts';
import type { PlotAnswer } from '../../web/src/client/api.ts';
import {
  type Connection,
  connecting,
  retryDelayMs,
  stalledAfterMs,
  stepConnection,
} from '../../web/src/client/connection.ts';

describe('the live connection', () => {
  it('backs off up to four seconds and resets after a successful connection', () => {
    expect([0, 1, 2, 3, 9].map(retryDelayMs)).toEqual([500, 1000, 2000, 4000, 4000]);
    const live: Connection = { kind: 'live', lastMessageAtMs: 0 };
    const closed = stepConnection(live, { kind: 'closed', nowMs: 10, reason: 'gone' });
    expect(closed.state).toEqual({ kind: 'waiting', attempt: 0, retryAtMs: 510, reason: 'gone' });
  });

  it('gives up a stream that has gone silent', () => {
    const live: Connection = { kind: 'live', lastMessageAtMs: 0 };
    expect(stepConnection(live, { kind: 'tick', nowMs: stalledAfterMs - 1 }).effects).toEqual([]);
    expect(stepConnection(live, { kind: 'tick', nowMs: stalledAfterMs }).effects).toEqual(['close']);
  });

  it('reconnects immediately when the page becomes visible', () => {
    const { state } = stepConnection(connecting(0), { kind: 'closed', nowMs: 0, reason: 'gone' });
    expect(stepConnection(state, { kind: 'wake', nowMs: 1 }).effects).toEqual(['open']);
  });
});

function answer(stamps: number[], requests: (number | null)[]): PlotAnswer {
  return {
    timestamps: stamps,
    series: { requestsPerMinute: requests, instances: {} },
    plots: [
      { title: 'rate', per: 'minute', threshold: 5, lines: [{ title: 'requests', values: requests }] },
      { title: 'instances', per: null, threshold: null, lines: [{ title: 'web', values: requests }] },
    ],
  };
}

describe('the merge of plot data', () => {
  it('appends, fills in late values and never replaces a value with null', () => {
    const held = mergePlots(emptyPlots, answer([2000, 4000, 6000], [1, null, 3]));
    const merged = mergePlots(held, answer([4000, 6000, 8000], [2, null, 4]));
    expect(merged.timestamps).toEqual([2000, 4000, 6000, 8000]);
    expect(merged.plots).toEqual([
      { title: 'rate', per: 'minute', threshold: 5, lines: [{ title: 'requests', column: [1, 2, 3, 4] }] },
      { title: 'instances', per: null, threshold: null, lines: [{ title: 'web', column: [1, 2, 3, 4] }] },
    ]);
  });

  it('drops data older than an hour', () => {
    const held = mergePlots(emptyPlots, answer([2000], [1]));
    expect(mergePlots(held, answer([4000 + plotWindowMs], [2])).timestamps).toEqual([4000 + plotWindowMs]);
  });

  it('asks for the whole hour first, then with an overlap for late figures', () => {
    expect(nextSince(emptyPlots)).toBeNull();
    expect(nextSince(mergePlots(emptyPlots, answer([100_000], [1])))).toBe(80_000);
  });

  it('always keeps timestamps ascending and columns equally long', async () => {
    const stamps = fc.array(fc.integer({ min: 0, max: 5_000_000 }), { maxLength: 40 });
    await fc.assert(
      fc.property(stamps, stamps, (first, second) => {
        const merged = [first, second].reduce((held, list) => mergePlots(held, answer(list, [])), emptyPlots);
        expect(merged.timestamps.every((stamp, at) => at === 0 || stamp > (merged.timestamps[at - 1] ?? 0))).toBe(true);
        for (const { lines } of merged.plots) expect(lines[0]?.column.length).toBe(merged.timestamps.length);
      }),
    );
  });
});
