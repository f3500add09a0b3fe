import { describe, expect, it } from 'vitest';
import { evaluator } from '../../src/cantal/alerts/evaluate.ts';
import { expand } from '../../src/cantal/alerts/rule.ts';
import { trafficRules } from '../../src/cantal/alerts/traffic-rules.ts';
import { sourceAt } from '../../src/cantal/query/source.ts';
import { scannerSource } from '../../src/cantal/scanner-source.ts';
import { SeriesKind } from '../../src/native/scanner.ts';
import { memoryScanner } from './memory-scanner.ts';

/** A router with the app shop, whose rules are evaluated every 10 s. */
function router(labels: Record<string, string> = {}) {
  const scanner = memoryScanner();
  const sources = scannerSource(scanner);
  const ids = ['requests', 'errors', 'time'].map((name) =>
    scanner.series(
      { metric: `http.${name}`, group: 'http', app: 'shop', process: 'web', ...labels },
      SeriesKind.counter,
    ),
  );
  const evaluate = evaluator();
  const state = { nowMs: 0, totals: [0, 0, 0], reads: 0 };
  /** Adds these requests in each interval. Returns the distinct results, with the messages of each. */
  function run(minutes: number, { requests = 0, errors = 0, ms = 20 }): readonly string[] {
    const results: string[] = [];
    for (let count = 0; count < minutes * 6; count += 1) {
      state.nowMs += 10_000;
      state.totals = [requests, errors, requests * ms].map((more, at) => (state.totals[at] ?? 0) + more);
      scanner.scan(state.nowMs, Object.fromEntries(ids.map((id, at) => [id, state.totals[at] ?? 0])));
      const now = sourceAt(sources.now(), 0);
      const tip = (id: number) => {
        state.reads += 1;
        return now.tip(id);
      };
      const messages = trafficRules.flatMap(({ expr, message }) => {
        const found = evaluate(expr, { ...now, tip });
        return found.kind === 'matches' ? found.matches.map((match) => expand(message, match)) : [found.reason];
      });
      if (messages.join() !== results.at(-1)) results.push(messages.join());
    }
    return results;
  }
  run(1 / 6, {});
  return { run, state };
}

describe('app-errors', () => {
  it('starts when requests fail, and ends within a minute when they succeed', () => {
    const { run } = router();
    expect(run(10, { requests: 20, errors: 20 })).toEqual([
      'shop answers 100 % of its requests with a status of 500 or more',
    ]);
    expect(run(1, { requests: 20 }).at(-1)).toBe('');
    expect(run(10, { requests: 20 })).toEqual(['']);
  });

  it('ignores a handful of requests, a small share, and the metrics of a program', () => {
    const { run } = router();
    expect([...run(0.5, { requests: 3, errors: 3 }), ...run(6, {})]).toEqual(['', '']);
    expect(run(10, { requests: 1_000, errors: 40 })).toEqual(['']);
    expect(router({ pid: '7' }).run(2, { requests: 20, errors: 20 })).toEqual(['']);
  });

  it('ends before its waiting time after one short outage on a spare router, but not after a second one', () => {
    const { run } = router();
    run(2 / 6, { requests: 10, errors: 10 });
    expect(run(2, {})).toEqual(['']);
    run(1 / 6, { requests: 10, errors: 10 });
    expect(run(2, {})).not.toContain('');
  });

  it('does not flap near its limit, and ends when the requests stop', () => {
    const { run } = router();
    run(5, { requests: 100, errors: 6 });
    expect(run(10, { requests: 100, errors: 4 })).not.toContain('');
    expect(run(5, {}).at(-1)).toBe('');
  });
});

describe('app-slow', () => {
  it('lasts for as long as the app is slow', () => {
    const { run } = router();
    run(10, { requests: 10, ms: 50 });
    const slow = 'shop needs 900 ms for a request, more than twice as long as usual';
    expect(run(90, { requests: 10, ms: 900 })).toEqual(['', slow]);
    expect(run(10, { requests: 10, ms: 60 })).toEqual([slow, '']);
  });

  it('ignores an app that was always slow, a rise by a few milliseconds, and a single long download', () => {
    expect(router().run(20, { requests: 10, ms: 3_000 })).toEqual(['']);
    const { run } = router();
    run(10, { requests: 10, ms: 2 });
    expect(run(3, { requests: 10, ms: 200 })).toEqual(['']);
    expect([...run(1 / 6, { requests: 10, ms: 60_000 }), ...run(3, { requests: 10 })]).toEqual(['', '']);
  });
});

it('reads one value of an idle app for both rules', () => {
  const { run, state } = router();
  state.reads = 0;
  run(1, {});
  expect(state.reads).toBe(6);
});
