import type { Budget } from './cost.ts';
import type { Dataset, SeriesJson } from './dataset.ts';
import { type Evaluated, evaluate } from './evaluate.ts';
import type { Fold, Rule } from './rule.ts';
import type { SeriesSource } from './source.ts';

/** The result of rules at the newest scan, reduced to what the client does not know yet. */
export type Following =
  | {
      readonly kind: 'newer';
      /** Time of the newest scan, in ms since the epoch. */
      readonly timestamp: number;
      /** Time of the previous answer; null: this is the first. */
      readonly after: number | null;
      /** Rules whose series contain only samples newer than `after`. Other datasets replace the previous ones. */
      readonly appends: readonly string[];
      readonly values: Readonly<Record<string, Dataset>>;
    }
  /** There was no new scan. */
  | { readonly kind: 'nothing' }
  | Extract<Evaluated, { readonly kind: 'tooMuch' }>;

/**
 * Each of these functions computes a sample only from samples of the same moment and the one before, so earlier results
 * never change.
 */
const momentary: ReadonlySet<Fold['kind']> = new Set(['derivative', 'across', 'sumBy', 'quantile']);

/** Whether older results stay valid when new samples arrive. */
export function appendable({ source, extract, functions, at, step }: Rule): boolean {
  return (
    at === undefined &&
    step === undefined &&
    source === 'Fine' &&
    (extract.kind === 'byNum' || extract.kind === 'byTime') &&
    functions.every(({ kind }) => momentary.has(kind))
  );
}

/** Evaluates rules for a client that keeps earlier answers. `since`: the last scan that it knows; null: none. */
export function follow(
  rules: ReadonlyMap<string, Rule>,
  since: number | null = null,
): (source: SeriesSource, budget?: Budget) => Following {
  // The divisor of a ratio must have as many samples as the ratio itself.
  const divisors = new Set(
    [...rules.values()].flatMap(({ functions }) =>
      functions.flatMap((each) => (each.kind === 'ratio' ? [each.by] : [])),
    ),
  );
  const appends = [...rules].filter(([id, rule]) => appendable(rule) && !divisors.has(id)).map(([id]) => id);
  let after = since;
  let movedMs = 0;

  return (source, budget) => {
    const timestamp = source.scanTimes[0];
    // The clock was set, so the times that the client knows are no longer valid.
    if (source.movedMs !== movedMs) after = null;
    ({ movedMs } = source);
    if (timestamp === undefined || timestamp === after) return { kind: 'nothing' };
    const known = after === null ? -1 : source.scanTimes.findIndex((time) => time <= (after ?? 0));
    // Everything is new if this is the first answer, or if the known scan is no longer in the history.
    const whole = known < 0;
    const evaluated = evaluate(whole ? rules : narrowed(rules, appends, known), source, budget);
    if (evaluated.kind === 'tooMuch') return evaluated;
    const before: number | null = whole ? null : after;
    after = timestamp;
    if (before === null) return { kind: 'newer', timestamp, after: null, appends: [], values: evaluated.values };
    const values = Object.fromEntries(
      Object.entries(evaluated.values).map(([id, dataset]) => [
        id,
        appends.includes(id) ? newerThan(dataset, before) : dataset,
      ]),
    );
    return { kind: 'newer', timestamp, after: before, appends, values };
  };
}

/** Reads only as many samples as are new, and those before them that derivatives need. */
function narrowed(
  rules: ReadonlyMap<string, Rule>,
  appends: readonly string[],
  fresh: number,
): ReadonlyMap<string, Rule> {
  return new Map(
    [...rules].map(([id, rule]): [string, Rule] => {
      if (!appends.includes(id)) return [id, rule];
      const derivatives = rule.functions.filter(({ kind }) => kind === 'derivative').length;
      return [id, { ...rule, extract: { kind: 'byNum', samples: fresh + derivatives } }];
    }),
  );
}

function newerThan(dataset: Dataset, after: number): Dataset {
  const cut = ([key, [kind, values], timestamps]: SeriesJson): SeriesJson => {
    const end = timestamps.findIndex((time) => time <= after);
    return end < 0 ? [key, [kind, values], timestamps] : [key, [kind, values.slice(0, end)], timestamps.slice(0, end)];
  };
  if (dataset[0] === 'SingleSeries') return ['SingleSeries', ...cut([dataset[1], dataset[2], dataset[3]])];
  if (dataset[0] === 'MultiSeries') return ['MultiSeries', dataset[1].map(cut)];
  return dataset;
}
