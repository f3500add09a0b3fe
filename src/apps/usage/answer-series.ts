/** One series of one host, as cantal returns it: newest first; null = missing. */
export interface Points {
  readonly timestamps: readonly number[];
  readonly values: readonly (number | null)[];
}

export interface Keyed {
  readonly key: Readonly<Record<string, string>>;
  readonly points: Points;
}

/** The series in a dataset from a peer. Returns none if the dataset has an unexpected shape. */
export function seriesOf(dataset: unknown): readonly Keyed[] {
  if (!Array.isArray(dataset)) return [];
  const [name, ...rest] = dataset as readonly unknown[];
  const all = name === 'SingleSeries' ? [rest] : name === 'MultiSeries' && Array.isArray(rest[0]) ? rest[0] : [];
  return all.flatMap((each: unknown): readonly Keyed[] => {
    if (!Array.isArray(each)) return [];
    const [key, chunk, timestamps] = each as readonly unknown[];
    const values = Array.isArray(chunk) ? chunk[1] : null;
    if (typeof key !== 'object' || key === null || !Array.isArray(values) || !Array.isArray(timestamps)) return [];
    const known = values.map((value: unknown) => (value === null || value === undefined ? null : Number(value)));
    return [{ key: key as Keyed['key'], points: { timestamps: timestamps.map(Number), values: known } }];
  });
}
