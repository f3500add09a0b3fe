// Every step of the loader maps one tree to another, so each value keeps its origin up to the final model.
import type { ComposePlace } from './model.ts';
import { literal, type Mark, masked, type Text } from './text.ts';

export interface Origin extends ComposePlace {
  /** The key path as written, such as `services.web.ports[0]`. */
  readonly key: string;
}

interface Written {
  readonly origin: Origin;
  /** The key that has this value, or the list item that named it. */
  readonly name?: Scalar;
  readonly tag?: 'reset' | 'override';
}

export interface Scalar extends Written {
  readonly kind: 'scalar';
  readonly value: string | number | boolean | null;
  readonly marks?: readonly Mark[];
  /** How Compose converts the value to a string, if JavaScript would do so differently. */
  readonly printed?: string;
  /** The value of the variable that this value names. */
  readonly resolved?: Text;
  /** Interpolation failed. That is reported, so further problems with the value are not. */
  readonly failed?: true;
  /** The value was a relative path, and is now absolute. */
  readonly wasRelative?: true;
}

export interface List extends Written {
  readonly kind: 'list';
  readonly items: readonly Tree[];
}

export interface Mapping extends Written {
  readonly kind: 'mapping';
  readonly entries: ReadonlyMap<string, Tree>;
  /** Keys that are absent because of a reported problem. `*` stands for any key. */
  readonly lost?: readonly string[];
}

export type Tree = Scalar | List | Mapping;
export type Changes = Readonly<Record<string, Tree | Text | Scalar['value'] | undefined>>;

function written({ origin, name, tag }: Written): Written {
  return { origin, ...(name && { name }), ...(tag && { tag }) };
}

/** `from`: the node from which the value is derived, as in `list` and `mapping`. */
export function scalar(from: Written, value: Text | Scalar['value']): Scalar {
  const content = typeof value === 'object' && value !== null ? { value: value.value, marks: value.marks } : { value };
  return { kind: 'scalar', ...written(from), ...content, ...('failed' in from && { failed: true }) };
}

export function list(from: Written, items: readonly Tree[]): List {
  return { kind: 'list', ...written(from), items };
}

export function mapping(from: Written, entries: Iterable<readonly [string, Tree]> = []): Mapping {
  return { kind: 'mapping', ...written(from), entries: new Map(entries) };
}

/** Sets keys, and removes those whose value is undefined. Plain values get the origin of the mapping. */
export function change(node: Mapping, changes: Changes): Mapping {
  const entries = new Map(node.entries);
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) entries.delete(key);
    else if (typeof value === 'object' && value !== null && 'kind' in value) entries.set(key, value);
    else entries.set(key, scalar({ origin: node.origin }, value));
  }
  return { ...node, entries };
}

export function fields(from: Written, values: Changes): Mapping {
  return change(mapping(from), values);
}

export function withDefaults(node: Mapping, defaults: Changes): Mapping {
  return change(node, Object.fromEntries(Object.entries(defaults).filter(([key]) => isNull(node.entries.get(key)))));
}

/** Maps the entries. If `map` returns undefined, the key is removed and counts as lost. */
export function mapEntries(node: Mapping, map: (value: Tree, key: string) => Tree | undefined): Mapping {
  const entries = new Map<string, Tree>();
  const lost: string[] = [];
  for (const [key, value] of node.entries) {
    const result = map(value, key);
    if (result === undefined) lost.push(key);
    else entries.set(key, result);
  }
  return withLost({ ...node, entries }, lost);
}

export function filterEntries(node: Mapping, keep: (value: Tree, key: string) => boolean): Mapping {
  return { ...node, entries: new Map([...node.entries].filter(([key, value]) => keep(value, key))) };
}

export function mapItems(node: List, map: (item: Tree) => Tree | readonly Tree[] | undefined): List {
  return { ...node, items: node.items.flatMap((item) => map(item) ?? []) };
}

export function withLost(node: Mapping, keys: readonly string[]): Mapping {
  return keys.length === 0 ? node : { ...node, lost: [...(node.lost ?? []), ...keys] };
}

export function isLost(node: Tree | undefined, key: string): boolean {
  return node?.kind === 'mapping' && node.lost?.some((lost) => lost === key || lost === '*') === true;
}

export function at(node: Tree | undefined, ...path: readonly (string | number)[]): Tree | undefined {
  let found = node;
  for (const key of path) {
    if (found?.kind === 'mapping') found = found.entries.get(String(key));
    else found = found?.kind === 'list' ? found.items[Number(key)] : undefined;
  }
  return found;
}

export function valueAt(node: Tree | undefined, ...path: readonly string[]): Scalar['value'] | undefined {
  const found = at(node, ...path);
  return found?.kind === 'scalar' ? found.value : undefined;
}

export function isNull(node: Tree | undefined): boolean {
  return node === undefined || (node.kind === 'scalar' && node.value === null);
}

export function entriesOf(node: Tree | undefined): ReadonlyMap<string, Tree> {
  return node?.kind === 'mapping' ? node.entries : new Map();
}

/** A single value counts as a list of one. */
export function itemsOf(node: Tree | undefined): readonly Tree[] {
  return node?.kind === 'list' ? node.items : node === undefined || isNull(node) ? [] : [node];
}

/** Empty for null and for collections. */
export function textOf(node: Tree | undefined): Text {
  if (node?.kind !== 'scalar') return literal('');
  return { value: node.printed ?? String(node.value ?? ''), marks: node.marks ?? [] };
}

export function stringOf(node: Tree | undefined): string {
  return textOf(node).value;
}

/** Quotes a value for a message, without the values of variables. */
export function shown(node: Tree | undefined): string {
  return JSON.stringify(masked(textOf(node)));
}

export function plain(node: Tree): unknown {
  if (node.kind === 'scalar') return node.value;
  if (node.kind === 'list') return node.items.map(plain);
  return Object.fromEntries([...node.entries].map(([key, value]) => [key, plain(value)]));
}

/** Equal for trees with equal values. */
export function identity(node: Tree): string {
  if (node.kind === 'scalar') return JSON.stringify(node.value);
  if (node.kind === 'list') return `[${node.items.map(identity).join()}]`;
  const entries = [...node.entries].map(([key, value]) => `${JSON.stringify(key)}:${identity(value)}`);
  return `{${entries.sort().join()}}`;
}
