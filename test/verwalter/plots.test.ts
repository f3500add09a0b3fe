import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Json } from '../../src/base/json.ts';
import { maxPlotLines, readPlots } from '../../src/verwalter/schedule/plots.ts';
import { checkOutput } from '../../src/verwalter/scheduler/output.ts';

function read(value: Json) {
  const warnings: string[] = [];
  return { plots: readPlots(value, (text) => warnings.push(text)), warnings };
}

describe('the plots that a schedule declares', () => {
  it('are read with their defaults', () => {
    const lines = [{ title: 'paid', metric: 'orders', labels: { group: 'shop' } }, { metric: 'refunds' }];
    expect(
      read([
        { title: 'Orders', per: 'hour', threshold: 5, lines },
        { title: 'Queue', lines },
      ]),
    ).toEqual({
      plots: [
        {
          title: 'Orders',
          per: 'hour',
          threshold: 5,
          lines: [lines[0], { ...lines[1], title: 'refunds', labels: {} }],
        },
        {
          title: 'Queue',
          per: null,
          threshold: null,
          lines: [lines[0], { ...lines[1], title: 'refunds', labels: {} }],
        },
      ],
      warnings: [],
    });
  });

  it('are skipped if invalid, with the path and the expected value', () => {
    const line = { metric: 'm' };
    expect(read('x')).toEqual({ plots: [], warnings: ['plots: expected a list of plots, not "x"'] });
    expect(
      read([
        5,
        { lines: [line] },
        { title: 'a', lines: [] },
        { title: 'b', lines: [{ title: 'c' }, { metric: 'm', labels: { group: 1 } }] },
        { title: 'd', per: 'day', threshold: '9', treshold: 9, lines: [line] },
      ]),
    ).toEqual({
      plots: [{ title: 'd', per: null, threshold: null, lines: [{ title: 'm', metric: 'm', labels: {} }] }],
      warnings: [
        'plots.0: expected {title, lines}, not 5',
        'plots.1.title: expected a text, not nothing',
        'plots.2.lines: expected a list of {title, metric}, not an empty list',
        'plots.3.lines.0.metric: expected a text, not nothing',
        'plots.3.lines.1.labels.group: expected a text, not 1',
        'plots.4.treshold: unknown; the fields are title, per, threshold, lines',
        'plots.4.per: expected "second", "minute" or "hour", not "day"',
        'plots.4.threshold: expected a number, not "9"',
      ],
    });
  });

  it('are limited to the size of one query', () => {
    const plot = (lines: number) => ({ title: 'a', lines: Array.from({ length: lines }, () => ({ metric: 'm' })) });
    const { plots, warnings } = read([plot(maxPlotLines), plot(1)]);
    expect(plots).toHaveLength(1);
    expect(warnings).toEqual([`plots.1: left out, because all plots together may have ${maxPlotLines} lines`]);
  });

  it('are checked with the scheduler’s output', () => {
    expect(checkOutput('{"plots":[{"title":"a"}]}', new Set())).toMatchObject({
      ok: true,
      warnings: ['plots.0.lines: expected a list of {title, metric}, not nothing'],
    });
    expect(checkOutput('{"plots":{}}', new Set())).toMatchObject({ ok: true, data: { plots: [] }, warnings: [] });
    expect(checkOutput('{"plots":5}', new Set(), { strict: true })).toMatchObject({ ok: false });
  });

  it('that are not understood always come with a warning', async () => {
    await fc.assert(
      fc.property(fc.array(fc.jsonValue()), (value) => {
        const { plots, warnings } = read(value as Json);
        expect(plots.length === value.length || warnings.length > 0).toBe(true);
      }),
    );
  });
});
