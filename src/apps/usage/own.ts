// The metrics that an app offers itself: their names, and one of them over time.
import { groupBy } from '../../base/group-by.ts';
import { scrapedGroups, scrapedPrefix } from '../../cantal/scraped.ts';
import type { OwnUsage } from '../model/usage.ts';
import type { Keyed } from './answer-series.ts';
import { highest, joined, meansIn, peaksIn, sum } from './intervals.ts';
import type { Period } from './period.ts';
import { steppedRule } from './rules.ts';

const shownLines = 6;
const maxSeriesOfHost = 30;
/** Client libraries add these, so they are not the first choice. */
const ofRuntime = /^(go|process|python|nodejs|jvm|ruby|promhttp)_|_(created|info|sum|count)$/;

function ofGroup(app: string, group: string, more: readonly unknown[]): readonly unknown[] {
  return ['And', ['And', ['Eq', 'app', app], ['Eq', 'group', group]], more];
}

export function nameRules(app: string): Readonly<Record<string, unknown>> {
  const isDrawn = ['Not', ['Has', 'le']];
  const condition = ['Or', ...Object.values(scrapedGroups).map((group) => ofGroup(app, group, isDrawn))];
  return {
    names: { series: { source: 'Fine', condition }, extract: ['Tip'], functions: [['CountBy', 'metric', 'Ignore']] },
  };
}

/** Sorted, with the app's own ones first. */
export function namesIn(tips: readonly Keyed[]): readonly string[] {
  const names = [...new Set(tips.map(({ key }) => (key.metric ?? '').slice(scrapedPrefix.length)))].sort();
  return names.sort((a, b) => Number(ofRuntime.test(a)) - Number(ofRuntime.test(b)));
}

export function lineRules(app: string, name: string, period: Period): Readonly<Record<string, unknown>> {
  const named = ['Eq', 'metric', scrapedPrefix + name];
  const largest = ['TopK', maxSeriesOfHost];
  return {
    rates: steppedRule(period, ofGroup(app, scrapedGroups.counter, named), [['NonNegativeDerivative'], largest]),
    levels: steppedRule(period, ofGroup(app, scrapedGroups.gauge, named), [largest]),
  };
}

/** Rates of instances are added. Of levels the highest counts, because a sum of peaks would count replaced instances too. */
export function linesOf(
  rates: readonly Keyed[],
  levels: readonly Keyed[],
  bounds: readonly number[],
): Omit<OwnUsage, 'names' | 'name'> {
  const isRate = rates.length > 0;
  const labelsOf = ({ key: { app: _, group: _group, metric: _metric, index: _index, ...labels } }: Keyed) => labels;
  const all = [...groupBy(isRate ? rates : levels, (each) => JSON.stringify(labelsOf(each)))].map(([key, own]) => {
    const labels = JSON.parse(key) as Readonly<Record<string, string>>;
    const columns = own.map(({ points }) => (isRate ? meansIn : peaksIn)(points, bounds));
    return { labels, values: joined(bounds, columns, isRate ? sum : highest) };
  });
  const shown = new Set(
    all.toSorted((a, b) => (highest(b.values) ?? 0) - (highest(a.values) ?? 0)).slice(0, shownLines),
  );
  const lines = [...shown].sort((a, b) => (JSON.stringify(a.labels) < JSON.stringify(b.labels) ? -1 : 1));
  return { isRate, lines, leftOut: all.length - lines.length };
}
