import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assemblePlots, plotRules } from '../../src/agent/overview/plots.ts';
import { checkRules, maxRules } from '../../src/cantal/query/rule.ts';
import type { ByHost } from '../../src/cantal/remote/by-host.ts';
import { type DeclaredPlot, maxPlotLines } from '../../src/verwalter/schedule/plots.ts';

const declared: readonly DeclaredPlot[] = [
  {
    title: 'Orders',
    per: 'minute',
    threshold: 100,
    lines: [{ title: 'paid', metric: 'orders', labels: { group: 'shop', state: 'paid' } }],
  },
  { title: 'Queue', per: null, threshold: null, lines: [{ title: 'length', metric: 'queue', labels: {} }] },
];

function plots(byHost: unknown, since = 0, until = 6_000) {
  return assemblePlots(declared, byHost as ByHost['byHost'], since, until);
}

describe('plots', () => {
  it('add up what each host says of itself, per minute', () => {
    const { timestamps, series } = plots({
      a1: { 'requests of nodes': ['SingleSeries', { node: 'node1' }, ['Float', [3, 2, 1]], [5_100, 3_100, 1_100]] },
      b2: { 'requests of nodes': ['SingleSeries', { node: 'node2' }, ['Float', [30, 20, null]], [4_900, 2_900, 900]] },
    });
    expect(timestamps).toEqual([0, 2_000, 4_000, 6_000]);
    expect(series.requestsPerMinute).toEqual([60, 22 * 60, 33 * 60, 33 * 60]);
  });

  it('with a step have the mean of rates and the peak of levels, up to the present', () => {
    const times = [25_000, 20_000, 15_000, 10_000, 5_000, 0];
    const host = {
      'plot 0 line 0 of hosts': ['SingleSeries', {}, ['Float', [5, 1, 3, 0, 0, 0]], times],
      'plot 1 line 0 of hosts': ['SingleSeries', {}, ['Integer', [1, 2, 9, 4, 3, 0]], times],
    };
    const answer = assemblePlots(declared, { a1: host, b2: host } as unknown as ByHost['byHost'], 0, 25_000, 10_000);
    expect(answer.timestamps).toEqual([10_000, 20_000, 25_000]);
    expect(answer.plots.map(({ lines }) => lines[0]?.values)).toEqual([
      [0, 240, 600],
      [8, 18, 2],
    ]);
    expect(checkRules(plotRules(declared, 30 * 86_400_000, 86_400_000)).kind).toBe('ok');
  });

  it('do not count a values file twice where several agents share a host', () => {
    const both = [
      [{ node: 'node1', metric: 'processes.quickstart.web.running' }, ['Integer', [4]], [4_000]],
      [{ node: 'node2', metric: 'processes.quickstart.web.running' }, ['Integer', [3]], [4_000]],
      [{ node: 'node2', metric: 'processes.quickstart.work.er.running' }, ['Integer', [1]], [4_000]],
    ];
    const answer = { 'running of nodes': ['MultiSeries', both] };
    expect(plots({ a1: answer, b2: answer }, 4_000).series.instances).toEqual({ web: [7, 7], 'work.er': [1, 1] });
  });

  it('count series without a label for the node on the host that has them', () => {
    const queue = (length: number) => ({
      'plot 1 line 0 of hosts': ['SingleSeries', { metric: 'queue' }, ['Integer', [length]], [4_000]],
    });
    const running = { metric: 'processes.shop.web.running' };
    const { series, plots: figures } = plots(
      { a1: queue(4), b2: { ...queue(3), 'running of hosts': ['SingleSeries', running, ['Integer', [2]], [4_000]] } },
      4_000,
    );
    expect(figures[1]).toEqual({
      title: 'Queue',
      per: null,
      threshold: null,
      lines: [{ title: 'length', values: [7, 7] }],
    });
    expect(series.instances).toEqual({ web: [2, 2] });
  });

  it('keep the past of a node whose agent has forgotten it, as long as another one saw it', () => {
    const key = { node: 'node2' };
    const { series } = plots({
      a1: { 'requests of nodes': ['SingleSeries', key, ['Float', [3, 2, 1]], [5_100, 3_100, 1_100]] },
      b2: { 'requests of nodes': ['SingleSeries', key, ['Float', [3]], [5_100]] },
    });
    expect(series.requestsPerMinute).toEqual([60, 120, 180, 180]);
  });

  it('are empty, not wrong, where hosts have nothing to say', () => {
    const { series, plots: figures } = plots({
      a1: { 'requests of nodes': ['Empty'], 'running of nodes': ['Incompatible', 'CantDerive'] },
      unknown: {},
    });
    const none = [null, null, null, null];
    expect(series).toEqual({ requestsPerMinute: none, instances: {} });
    expect(figures.map(({ lines }) => lines[0]?.values)).toEqual([none, none]);
  });

  it('survive any answer of a peer', async () => {
    const anything = fc.anything({ maxDepth: 5 });
    const dataset = fc.oneof(
      anything,
      fc.tuple(fc.constantFrom('SingleSeries', 'MultiSeries'), anything, anything, anything),
      fc.tuple(fc.constant('MultiSeries'), fc.array(fc.tuple(anything, fc.tuple(anything, anything), anything))),
    );
    await fc.assert(
      fc.property(dataset, dataset, (requests, running) => {
        const { timestamps, series } = plots({ a1: { 'requests of nodes': requests, 'running of nodes': running } });
        expect(series.requestsPerMinute).toHaveLength(timestamps.length);
      }),
    );
  });

  it('ask cantal for the labels of each line, for the span that is missing and a margin', () => {
    const rules = plotRules(declared, 10_000);
    expect(checkRules(rules)).toMatchObject({ kind: 'ok' });
    expect(rules['plot 0 line 0 of hosts']).toMatchObject({
      series: {
        condition: [
          'And',
          ['And', ['And', ['Eq', 'metric', 'orders'], ['Eq', 'group', 'shop']], ['Eq', 'state', 'paid']],
          ['Not', ['Has', 'node']],
        ],
      },
      extract: ['HistoryByTime', 16_000],
    });
  });

  it('of a schedule with as many lines as it may have are one query', () => {
    const lines = Array.from({ length: maxPlotLines }, (_, index) => ({
      title: `${index}`,
      metric: `m${index}`,
      labels: {},
    }));
    const rules = plotRules([{ title: 'all', per: null, threshold: null, lines }], 3_600_000);
    expect(Object.keys(rules).length).toBeLessThanOrEqual(maxRules);
    expect(checkRules(rules)).toMatchObject({ kind: 'ok' });
  });
});
