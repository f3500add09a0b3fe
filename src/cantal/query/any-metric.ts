/** A condition for the series with one of these names. A host would test a regular expression with each of its metrics. */
export function anyMetric(names: readonly string[]): readonly unknown[] {
  return names.map((name): readonly unknown[] => ['Eq', 'metric', name]).reduce((others, one) => ['Or', others, one]);
}
