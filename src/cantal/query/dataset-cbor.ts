import { toCbor } from '../../http/answers/format.ts';
import type { Conflict, Dataset, Labels, SeriesJson, TipJson } from './dataset.ts';
import { originalShape } from './original-shape.ts';
import type { DatasetName } from './rule.ts';
import type { NumberKind } from './sample.ts';

/**
 * Encodes datasets as CBOR. The structure is that of the JSON form, with numbers instead of names, keys as bytes, and
 * integers beyond 2^53 as integers.
 */
const datasetTags: Readonly<Record<DatasetName, number>> = {
  SingleSeries: 100,
  MultiSeries: 101,
  SingleTip: 200,
  MultiTip: 201,
  Chart: 300,
  Empty: 998,
  Incompatible: 999,
};
const kindTags: Readonly<Record<NumberKind | 'State', number>> = { State: 0, Counter: 1, Integer: 2, Float: 3 };
const conflictTags: Readonly<Record<Conflict, number>> = {
  CantSumChart: 100,
  Dissimilar: 101,
  CantSumTimestamps: 102,
  CantSumStates: 103,
  CantDerive: 104,
  Unexpected: 105,
};

export function datasetToCbor(dataset: Dataset): unknown {
  const tag = datasetTags[dataset[0]];
  switch (dataset[0]) {
    case 'SingleSeries':
      return [tag, ...seriesToCbor([dataset[1], dataset[2], dataset[3]])];
    case 'MultiSeries':
      return [tag, dataset[1].map(seriesToCbor)];
    case 'SingleTip':
      return [tag, ...tipToCbor([dataset[1], dataset[2], dataset[3]])];
    case 'MultiTip':
      return [tag, dataset[1].map(tipToCbor)];
    case 'Chart':
      return [tag, dataset[1]];
    case 'Empty':
      return [tag];
    case 'Incompatible':
      return [tag, conflictTags[dataset[1]]];
    default:
      return dataset satisfies never;
  }
}

type Rules = Readonly<Record<string, unknown>>;

/** Answers to rules, in the variants of the original. */
export function datasetsToCbor(values: Readonly<Record<string, Dataset>>, rules: Rules): unknown {
  return Object.fromEntries(
    Object.entries(values).map(([id, dataset]) => [id, datasetToCbor(originalShape(dataset, rules[id]))]),
  );
}

/** Host id → rule id → dataset. */
export function byHostToCbor(
  byHost: Readonly<Record<string, Readonly<Record<string, Dataset>>>>,
  rules: Rules,
): unknown {
  return Object.fromEntries(Object.entries(byHost).map(([id, values]) => [id, datasetsToCbor(values, rules)]));
}

/** Encodes a key as a CBOR map from text to text, sorted by the bytes of the names. The empty key has no bytes. */
export function keyToCbor(labels: Labels): Uint8Array {
  const sorted = Object.entries(labels)
    .map(([name, value]) => [Buffer.from(name), name, value] as const)
    .sort(([a], [b]) => Buffer.compare(a, b))
    .map(([, name, value]) => [name, value] as const);
  return sorted.length === 0 ? new Uint8Array() : toCbor(new Map(sorted));
}

export function valueToCbor([kind, value]: TipJson[1]): unknown {
  if (kind === 'State') return [kindTags.State, value];
  return [kindTags[kind], kind === 'Float' ? floats([value])[0] : exact(value)];
}

function seriesToCbor([key, [kind, values], timestamps]: SeriesJson): readonly unknown[] {
  const chunk =
    kind === 'Float' ? Float64Array.from(floats(values), (value) => value ?? Number.NaN) : values.map(exact);
  return [keyToCbor(key), [kindTags[kind], chunk], timestamps];
}

function tipToCbor([key, value, span]: TipJson): readonly unknown[] {
  return [keyToCbor(key), valueToCbor(value), span];
}

type NumberJson = number | string | null;

function exact(value: NumberJson): number | bigint | null {
  return typeof value === 'string' ? BigInt(value) : value;
}

/** In JSON, infinities are strings. */
function floats(values: readonly NumberJson[]): readonly (number | null)[] {
  return values.map((value) => (value === null ? null : Number(value)));
}
