/** The labels of a series in Prometheus' form, with its name as `__name__`. */
export interface Tags {
  /** Sorted by label, without empty values. */
  readonly pairs: readonly (readonly [label: string, value: string])[];
  /** Equal for equal pairs. */
  readonly id: string;
  /**
   * A function has changed the meaning of the value, so the result will not have the name. Until then, label functions
   * and `by (__name__)` can still use it.
   */
  readonly dropsName: boolean;
}

export const nameLabel = '__name__';

export function tagsOf(pairs: readonly (readonly [label: string, value: string])[], dropsName = false): Tags {
  const sorted = pairs.filter(([, value]) => value !== '').sort(([a], [b]) => (a < b ? -1 : 1));
  return { pairs: sorted, id: JSON.stringify(sorted), dropsName };
}

export const noTags: Tags = tagsOf([]);

export function labelValue({ pairs }: Tags, label: string): string {
  for (const [name, value] of pairs) if (name === label) return value;
  return '';
}

/** Keeps only the listed labels, or all others except the name. */
export function narrowed({ pairs, dropsName }: Tags, keep: boolean, labels: readonly string[]): Tags {
  return tagsOf(
    pairs.filter(([label]) => (keep ? labels.includes(label) : label !== nameLabel && !labels.includes(label))),
    dropsName,
  );
}

export function without({ pairs, dropsName }: Tags, labels: readonly string[]): Tags {
  return tagsOf(
    pairs.filter(([label]) => !labels.includes(label)),
    dropsName,
  );
}

/** An empty value removes the label. A new name is kept. */
export function withLabel({ pairs, dropsName }: Tags, label: string, value: string): Tags {
  return tagsOf([...pairs.filter(([name]) => name !== label), [label, value]], dropsName && label !== nameLabel);
}

export const withoutName = remembered((tags: Tags): Tags => {
  return labelValue(tags, nameLabel) === ''
    ? { ...tags, dropsName: false }
    : without({ ...tags, dropsName: false }, [nameLabel]);
});

/** The labels of a value that the name no longer describes. */
export const unnamed = remembered((tags: Tags): Tags => ({ ...tags, dropsName: true }));

/** The labels in an answer. */
export function finalTags(tags: Tags): Tags {
  return tags.dropsName ? withoutName(tags) : tags;
}

/** Caches the results of a function of tags, because series stay the same from step to step. */
export function remembered(make: (tags: Tags) => Tags): (tags: Tags) => Tags {
  const known = new WeakMap<Tags, Tags>();
  return (tags) => {
    const before = known.get(tags);
    if (before !== undefined) return before;
    const made = make(tags);
    known.set(tags, made);
    return made;
  };
}

export function toObject({ pairs }: Tags): Readonly<Record<string, string>> {
  return Object.fromEntries(pairs);
}

/** As in messages of Prometheus: `{job="web", node="a"}`. */
export function tagsText({ pairs }: Tags): string {
  return `{${pairs.map(([label, value]) => `${label}=${JSON.stringify(value)}`).join(', ')}}`;
}
