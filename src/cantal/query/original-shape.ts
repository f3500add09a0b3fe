import type { Dataset } from './dataset.ts';

/** Functions of the original that leave a list of series a list. */
const listFunctions: readonly unknown[] = ['NonNegativeDerivative', 'SumBy'];
const singleValues: readonly unknown[] = ['Tip', 'DiffToAtMost'];

/**
 * The variant that the original's web frontend expects: only a sum over everything is a single series there, and a list
 * stays a list with one entry or none. A value that is not known is left out of it.
 */
export function originalShape(dataset: Dataset, rule: unknown): Dataset {
  const { extract, functions = [] } = (rule ?? {}) as { readonly extract?: unknown; readonly functions?: unknown };
  const keepsList = Array.isArray(functions) && functions.every((each) => listFunctions.includes(each?.[0]));
  if (!keepsList) return dataset;
  switch (dataset[0]) {
    case 'SingleSeries':
      return ['MultiSeries', [[dataset[1], dataset[2], dataset[3]]]];
    case 'SingleTip':
      return originalShape(['MultiTip', [[dataset[1], dataset[2], dataset[3]]]], rule);
    case 'MultiTip':
      return ['MultiTip', dataset[1].filter(([, [, value]]) => value !== null)];
    case 'Empty':
      return Array.isArray(extract) && singleValues.includes(extract[0]) ? ['MultiTip', []] : ['MultiSeries', []];
    default:
      return dataset;
  }
}
