import { compileGroups, type Groups } from '../query/regex-groups.ts';
import { labelValue, remembered, type Tags, withLabel } from './tags.ts';
import { Unanswerable, type Vector } from './vector.ts';

/** `$1`, `${1}`, `$name` and `${name}` of a replacement; `$$` is a dollar. */
const reference = /\$(?:(\$)|\{(\w+)\}|(\w+))/g;

/** Sets the label `to` if the pattern matches the whole value of the label `from`. */
export function labelReplace([to, replacement, from, pattern]: readonly string[]): (tags: Tags) => Tags {
  const compiled = compileGroups(`(?s:${pattern ?? ''})`);
  if (compiled.kind === 'bad') throw new Unanswerable(`invalid regular expression in label_replace(): ${pattern}`);
  if (to === undefined || to === '') throw new Unanswerable('invalid destination label name in label_replace(): ');
  const expand = (groups: Groups): string =>
    (replacement ?? '').replace(reference, (_all, dollar?: string, braced?: string, plain?: string) =>
      dollar !== undefined ? '$' : groups.get(braced ?? plain ?? ''),
    );
  return remembered((tags) => {
    const groups = compiled.groupsOf(labelValue(tags, from ?? ''));
    return groups === null ? tags : withLabel(tags, to, expand(groups));
  });
}

export function labelJoin([to, separator, ...from]: readonly string[]): (tags: Tags) => Tags {
  if (to === undefined || to === '') throw new Unanswerable('invalid destination label name in label_join(): ');
  return remembered((tags) => withLabel(tags, to, from.map((label) => labelValue(tags, label)).join(separator)));
}

export function sortedByLabels(vector: Vector, labels: readonly string[], sign: 1 | -1): Vector {
  return vector.toSorted((a, b) => {
    for (const label of labels) {
      const order = naturalOrder(labelValue(a.tags, label), labelValue(b.tags, label));
      if (order !== 0) return sign * order;
    }
    return sign * (a.tags.id < b.tags.id ? -1 : a.tags.id > b.tags.id ? 1 : 0);
  });
}

/** Numbers within texts count as numbers: `cpu9` is before `cpu10`. */
function naturalOrder(a: string, b: string): number {
  const [left, right] = [a, b].map((text) => text.match(/\d+|\D+/g) ?? []);
  for (const [index, part] of (left ?? []).entries()) {
    const other = right?.[index];
    if (other === undefined) return 1;
    if (part === other) continue;
    const numbers = Number(part) - Number(other);
    if (!Number.isNaN(numbers) && numbers !== 0) return numbers;
    return part < other ? -1 : 1;
  }
  return (left?.length ?? 0) < (right?.length ?? 0) ? -1 : 0;
}
