import type { Budget } from './cost.ts';
import { type Dataset, type Result, toDataset } from './dataset.ts';
import { extract, maxSamplesPerQuery, TooMuch } from './extract.ts';
import { fold } from './fold.ts';
import { pastSource } from './past.ts';
import { extractRates } from './rates.ts';
import { ratio } from './ratio.ts';
import type { Fold, Rule } from './rule.ts';
import { type SeriesSource, sourceAt } from './source.ts';
import { extractSums, type Summed } from './sums.ts';

export type Evaluated =
  | { readonly kind: 'values'; readonly values: Readonly<Record<string, Dataset>> }
  | { readonly kind: 'tooMuch'; readonly rule: string; readonly reason: string };

export type Results =
  | { readonly kind: 'results'; readonly results: ReadonlyMap<string, Result> }
  | Extract<Evaluated, { readonly kind: 'tooMuch' }>;

/** This many skipped samples count as one that is read. */
const skippedPerSample = 10;

/** Answers all rules with data of the same moment. Samples read are taken from the budget. */
export function evaluate(rules: ReadonlyMap<string, Rule>, source: SeriesSource, budget?: Budget): Evaluated {
  const evaluated = resultsOf(rules, source, budget);
  if (evaluated.kind === 'tooMuch') return evaluated;
  return {
    kind: 'values',
    values: Object.fromEntries([...evaluated.results].map(([id, result]) => [id, toDataset(result)])),
  };
}

/** The same before conversion to JSON. */
export function resultsOf(
  rules: ReadonlyMap<string, Rule>,
  source: SeriesSource,
  budget: Budget = { samples: maxSamplesPerQuery },
): Results {
  const known = new Map<string, Result>();

  // This recursion ends, because the rules were checked for circular ratios.
  const resultOf = (id: string): Result => {
    const before = known.get(id);
    const rule = rules.get(id);
    if (before !== undefined || rule === undefined) return before ?? { kind: 'series', series: [] };
    const apply = (result: Result, what: Fold): Result =>
      what.kind === 'ratio' ? ratio(result, resultOf(what.by)) : fold(result, what);
    const { result: begun, functions } = begin(rule, source, budget);
    const result = rule.functions.slice(functions).reduce(apply, begun);
    known.set(id, result);
    return result;
  };

  const results = new Map<string, Result>();
  for (const id of rules.keys()) {
    try {
      results.set(id, resultOf(id));
    } catch (error) {
      if (error instanceof TooMuch) return { kind: 'tooMuch', rule: id, reason: error.message };
      throw error;
    }
  }
  return { kind: 'results', results };
}

/** Reads the series of the rule, and applies as many of its first functions as possible while reading. */
function begin(rule: Rule, present: SeriesSource, budget: Budget): Summed {
  const now = pastSource(rule, present, budget) ?? present;
  const { at } = rule;
  const skipped = at === undefined ? 0 : now.scanTimes.findIndex((time) => time <= at);
  if (skipped < 0) return { result: { kind: 'series', series: [] }, functions: rule.functions.length };
  if (skipped > 0) {
    // Later samples are decoded too, but nothing is computed from them.
    budget.samples -= Math.ceil(skipped / skippedPerSample) * now.index.match(rule.condition).length;
    if (budget.samples < 0) throw new TooMuch('too many series for a time in the past: narrow the condition');
  }
  const source = skipped === 0 ? now : sourceAt(now, skipped);
  const sums = extractSums(rule, source, budget);
  if (sums !== null) return sums;
  const rates = extractRates(rule, source, budget);
  return rates === null ? { result: extract(rule, source, budget), functions: 0 } : { result: rates, functions: 1 };
}
