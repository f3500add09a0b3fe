/** One series of one host, as cantal returns it: newest first; null = missing. */
export interface Points {
  readonly timestamps: readonly number[];
  readonly values: readonly (number | null)[];
}

export interface Keyed {
  readonly key: Readonly<Record<string, string>>;
  readonly points: Points;
}

/** The series in a dataset from a peer; a tip has one value. Returns none if the dataset has an unexpected shape. */
export function seriesOf(dataset: unknown): readonly Keyed[] {
  if (!Array.isArray(dataset)) return [];
  const [name, ...rest] = dataset as readonly unknown[];
  const isTip = name === 'SingleTip' || name === 'MultiTip';
  const isList = (name === 'MultiSeries' || name === 'MultiTip') && Array.isArray(rest[0]);
  const all = isList ? (rest[0] as readonly unknown[]) : name === 'SingleSeries' || name === 'SingleTip' ? [rest] : [];
  return all.flatMap((each: unknown): readonly Keyed[] => {
    if (!Array.isArray(each)) return [];
    const [key, chunk, timestamps] = each as readonly unknown[];
    const values = Array.isArray(chunk) ? (isTip ? [chunk[1]] : chunk[1]) : null;
    if (typeof key !== 'object' || key === null || !Array.isArray(values) || !Array.isArray(timestamps)) return [];
    const known = values.map((value: unknown) => (value === null || value === undefined ? null : Number(value)));
    return [{ key: key as Keyed['key'], points: { timestamps: timestamps.map(Number), values: known } }];
  });
}

/** The series of a rule from all hosts. */
export function answersIn(
  byHost: Readonly<Record<string, Readonly<Record<string, unknown>>>>,
  rule: string,
): readonly Keyed[] {
  return Object.values(byHost).flatMap((host) => seriesOf(host[rule]));
}
