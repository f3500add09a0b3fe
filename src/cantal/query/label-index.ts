import type { Labels } from './dataset.ts';
import type { Condition } from './rule.ts';

export interface IndexedKey {
  readonly id: number;
  readonly labels: Labels;
}

export interface LabelIndex {
  add(key: IndexedKey): void;
  remove(ids: readonly number[]): void;
  /** Changes with each change of the index. */
  revision(): number;
  /** The smallest id above all ids added so far. */
  nextId(): number;
  /** All ids in ascending order. */
  ids(): number[];
  labels(id: number): Labels | undefined;
  /** The distinct values of the label. */
  values(label: string): Iterable<string>;
  /** Ids with this value of the label, in ascending order. */
  withLabel(label: string, value: string): readonly number[];
  /** Ids whose labels match the condition, in ascending order. */
  match(condition: Condition): number[];
}

/** The value is stored once, because ten thousand series of a host share a few hundred texts. */
interface Posting {
  readonly value: string;
  ids: number[];
  /** False after a reused id was appended. */
  isSorted: boolean;
}

/**
 * Maps labels to values to ids. A condition checks each distinct value only once, however many series have it. So an Eq
 * on 100 000 series costs as much as there are results, and a regular expression as much as there are values.
 */
export function labelIndex(): LabelIndex {
  const byId: (Labels | undefined)[] = [];
  let revision = 0;
  const postings = new Map<string, Map<string, Posting>>();

  const marks = (condition: Condition): Uint8Array => {
    const mask = new Uint8Array(byId.length);
    const mark = (posting: Posting | undefined) => {
      for (const id of posting?.ids ?? []) mask[id] = 1;
    };
    switch (condition.kind) {
      case 'eq':
        mark(postings.get(condition.label)?.get(condition.value));
        return mask;
      case 'notEq':
        for (const [value, found] of postings.get(condition.label) ?? []) if (value !== condition.value) mark(found);
        return mask;
      case 'like':
        for (const [value, found] of postings.get(condition.label) ?? []) if (condition.test(value)) mark(found);
        return mask;
      case 'has':
        for (const found of postings.get(condition.label)?.values() ?? []) mark(found);
        return mask;
      case 'and': {
        const left = marks(condition.left);
        const right = marks(condition.right);
        for (let id = 0; id < mask.length; id++) mask[id] = (left[id] ?? 0) & (right[id] ?? 0);
        return mask;
      }
      case 'or': {
        const left = marks(condition.left);
        const right = marks(condition.right);
        for (let id = 0; id < mask.length; id++) mask[id] = (left[id] ?? 0) | (right[id] ?? 0);
        return mask;
      }
      case 'not': {
        const inner = marks(condition.inner);
        for (let id = 0; id < mask.length; id++) mask[id] = byId[id] !== undefined && inner[id] === 0 ? 1 : 0;
        return mask;
      }
      default:
        return condition satisfies never;
    }
  };

  return {
    add({ id, labels }) {
      revision += 1;
      while (byId.length < id) byId.push(undefined);
      const kept: Record<string, string> = {};
      for (const [label, value] of Object.entries(labels)) {
        const values = postings.get(label) ?? new Map<string, Posting>();
        postings.set(label, values);
        const posting = values.get(value) ?? { value, ids: [], isSorted: true };
        values.set(posting.value, posting);
        if (id < (posting.ids.at(-1) ?? 0)) posting.isSorted = false;
        posting.ids.push(id);
        kept[label] = posting.value;
      }
      byId[id] = kept;
    },
    remove(ids) {
      const touched = new Map<Posting, string>();
      for (const id of ids) {
        revision += 1;
        for (const [label, value] of Object.entries(byId[id] ?? {})) {
          const posting = postings.get(label)?.get(value);
          if (posting !== undefined) touched.set(posting, label);
        }
        byId[id] = undefined;
      }
      for (const [posting, label] of touched) {
        posting.ids = posting.ids.filter((id) => byId[id] !== undefined);
        if (posting.ids.length === 0) postings.get(label)?.delete(posting.value);
        if (postings.get(label)?.size === 0) postings.delete(label);
      }
    },
    revision: () => revision,
    nextId: () => byId.length,
    ids: () => byId.flatMap((labels, id) => (labels === undefined ? [] : [id])),
    labels: (id) => byId[id],
    values: (label) => postings.get(label)?.keys() ?? [],
    withLabel(label, value) {
      const posting = postings.get(label)?.get(value);
      if (posting === undefined) return [];
      if (!posting.isSorted) posting.ids.sort((a, b) => a - b);
      posting.isSorted = true;
      return posting.ids;
    },
    match(condition) {
      const ids: number[] = [];
      const mask = marks(condition);
      for (let id = 0; id < mask.length; id++) if (mask[id] === 1) ids.push(id);
      return ids;
    },
  };
}

/** Checks a single set of labels without an index. */
export function fulfils(labels: Labels, condition: Condition): boolean {
  switch (condition.kind) {
    case 'eq':
      return ownLabel(labels, condition.label) === condition.value;
    case 'notEq': {
      const value = ownLabel(labels, condition.label);
      return value !== undefined && value !== condition.value;
    }
    case 'like': {
      const value = ownLabel(labels, condition.label);
      return value !== undefined && condition.test(value);
    }
    case 'has':
      return ownLabel(labels, condition.label) !== undefined;
    case 'and':
      return fulfils(labels, condition.left) && fulfils(labels, condition.right);
    case 'or':
      return fulfils(labels, condition.left) || fulfils(labels, condition.right);
    case 'not':
      return !fulfils(labels, condition.inner);
    default:
      return condition satisfies never;
  }
}

/** Reads only own properties, because applications choose the labels, and "constructor" is a valid one. */
export function ownLabel(labels: Labels, label: string): string | undefined {
  return Object.hasOwn(labels, label) ? labels[label] : undefined;
}
