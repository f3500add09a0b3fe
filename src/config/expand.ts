import { type Alias, isAlias, isMap, isScalar, isSeq, type Node, type Pair, type YAMLMap } from 'yaml';
import type { ConfigProblem, Position } from './problem.ts';
import { makeProblem, parseYaml, type YamlSource } from './yaml-source.ts';

// The YAML extensions of the original tools: `!*Include FILE`, `!*Unpack` of lists into a list, and merge keys `<<`.

/** Returns the content of a file, or an error message. */
export type ReadFile = (path: string) => Uint8Array | string;

export interface Expanded extends YamlSource {
  /** All files that were read, including the first, relative to the starting folder. */
  readonly files: readonly string[];
}

const maxIncludes = 100;
const deepestInclude = 16;
const maxNodes = 100_000;

interface Expansion {
  readonly read: ReadFile | null;
  readonly problems: ConfigProblem[];
  /** The source of each node that comes from an included file. */
  readonly owners: WeakMap<object, YamlSource>;
  readonly sources: YamlSource[];
  readonly done: WeakSet<object>;
  /** Mappings whose merge keys are being resolved. Detects a mapping that merges one of its ancestors. */
  readonly merging: Set<object>;
  nodes: number;
}

/**
 * Expands includes, unpacked lists and merge keys. Never throws: the result lists the problems of all files. A null
 * `read` disables includes.
 */
export function expandYaml(source: YamlSource, read: ReadFile | null): Expanded {
  const expansion: Expansion = {
    read,
    problems: [...source.problems],
    owners: new WeakMap(),
    sources: [source],
    done: new WeakSet(),
    merging: new Set(),
    nodes: 0,
  };
  const root = source.damaged ? source.root : expand(expansion, source, source.root, [source.file]);
  const ownerOf = (node: unknown): YamlSource =>
    (typeof node === 'object' && node !== null ? expansion.owners.get(node) : undefined) ?? source;
  return {
    file: source.file,
    root,
    problems: expansion.problems,
    damaged: source.damaged || expansion.sources.some(({ damaged }) => damaged),
    files: expansion.sources.map(({ file }) => file),
    positionOf(node): Position {
      const owner = ownerOf(node);
      const position = owner.positionOf(node);
      return owner === source ? position : { ...position, file: owner.file };
    },
    target(alias: Alias) {
      return ownerOf(alias).target(alias);
    },
  };
}

function expand(expansion: Expansion, source: YamlSource, node: Node | null, chain: readonly string[]): Node | null {
  if (node === null || isAlias(node) || expansion.done.has(node)) return node;
  expansion.done.add(node);
  // The caller limits the size of the first file.
  if (source !== expansion.sources[0] && ++expansion.nodes > maxNodes) {
    if (expansion.nodes === maxNodes + 1) refuse(expansion, source, node, 'too large with its included files');
    return node;
  }
  const tag = tagOf(node);
  if (tag === '!*Include') return include(expansion, source, node, chain);
  if (tag === '!*IncludeSeq' || tag === '!*IncludeMap') {
    return refuse(expansion, source, node, `${tag}: not supported; expected !*Include of one file`);
  }
  if (isSeq(node)) {
    const items = node.items as (Node | null)[];
    node.items = items.flatMap((item) => unpacked(expansion, source, expand(expansion, source, item, chain)));
  } else if (isMap(node)) {
    for (const pair of node.items as Pair<Node | null, Node | null>[]) {
      pair.value = expand(expansion, source, pair.value, chain);
    }
    merge(expansion, source, node);
  }
  return node;
}

function tagOf(node: Node): string | undefined {
  return (node as { tag?: string }).tag;
}

function include(expansion: Expansion, source: YamlSource, node: Node, chain: readonly string[]): Node | null {
  if (expansion.read === null) return refuse(expansion, source, node, '!*Include: this file cannot include others');
  const path = isScalar(node) ? String(node.value) : '';
  const parts = path.split('/');
  if (path === '' || parts.some((part) => part === '' || part === '.' || part === '..')) {
    return refuse(expansion, source, node, '!*Include: expected the relative path of a file, without ..');
  }
  const file = [...source.file.split('/').slice(0, -1), ...parts].join('/');
  if (chain.includes(file)) return refuse(expansion, source, node, `!*Include ${path}: the file includes itself`);
  if (chain.length > deepestInclude || expansion.sources.length > maxIncludes) {
    return refuse(expansion, source, node, `!*Include ${path}: too many or too deeply nested includes`);
  }
  const bytes = expansion.read(file);
  if (typeof bytes === 'string') return refuse(expansion, source, node, `!*Include ${path}: ${bytes}`);
  const included = parseYaml(file, bytes);
  expansion.sources.push(included);
  expansion.problems.push(...included.problems);
  if (included.damaged || included.root === null) return included.root;
  own(expansion, included, included.root);
  return expand(expansion, included, included.root, [...chain, file]);
}

/** Remembers from which file each node of a tree comes. */
function own(expansion: Expansion, source: YamlSource, root: Node): void {
  const todo: unknown[] = [root];
  for (let node = todo.pop(); node !== undefined; node = todo.pop()) {
    if (typeof node !== 'object' || node === null || expansion.owners.has(node)) continue;
    expansion.owners.set(node, source);
    if (isSeq(node)) for (const item of node.items) todo.push(item);
    if (isMap(node)) for (const { key, value } of node.items) todo.push(key, value);
  }
}

/** Expands `!*Unpack [*a, *b]` to the items of the inner lists. Tagged items and non-lists are kept unchanged. */
function unpacked(expansion: Expansion, source: YamlSource, item: Node | null): (Node | null)[] {
  if (item === null || tagOf(item) !== '!*Unpack') return [item];
  if (!isSeq(item)) {
    refuse(expansion, source, item, '!*Unpack: expected a list of lists');
    return [];
  }
  const items = (item.items as (Node | null)[]).flatMap((each) => {
    const list = targetOf(expansion.owners.get(item) ?? source, each);
    return isSeq(list) && tagOf(list) === undefined ? (list.items as (Node | null)[]) : [each];
  });
  expansion.nodes += items.length;
  return expansion.nodes > maxNodes ? [] : items;
}

/** Resolves `<<: *NAME` and `<<: [*A, *B]`. Existing keys take precedence, then those of earlier mappings. */
function merge(expansion: Expansion, source: YamlSource, map: YAMLMap): void {
  const pairs = map.items as Pair<Node | null, Node | null>[];
  const isMerge = ({ key }: Pair<Node | null, Node | null>): boolean =>
    isScalar(key) && key.value === '<<' && key.type === 'PLAIN';
  if (!pairs.some(isMerge) || expansion.merging.has(map)) return;
  expansion.merging.add(map);
  const nameOf = (key: Node | null): string | null => (isScalar(key) ? String(key.value) : null);
  const names = new Set(pairs.map(({ key }) => nameOf(key)));
  const merged: Pair<Node | null, Node | null>[] = [];
  for (const { value } of pairs.filter(isMerge)) {
    const given = targetOf(source, value);
    for (const each of isSeq(given) ? (given.items as (Node | null)[]) : [given]) {
      const from = targetOf(source, each);
      if (!isMap(from)) {
        refuse(expansion, source, value, '<<: expected a mapping, or a list of them');
        continue;
      }
      // Resolve the source's own merge keys first, wherever it appears in the file.
      merge(expansion, source, from);
      for (const pair of from.items as Pair<Node | null, Node | null>[]) {
        const name = nameOf(pair.key);
        if (name === null || names.has(name)) continue;
        names.add(name);
        merged.push(pair);
        // Each mapping may merge all those before it.
        if (++expansion.nodes === maxNodes + 1)
          refuse(expansion, source, value, 'merged keys make this file too large');
        if (expansion.nodes > maxNodes) return;
      }
    }
  }
  map.items = [...pairs.filter((pair) => !isMerge(pair)), ...merged];
  expansion.merging.delete(map);
}

function targetOf(source: YamlSource, node: Node | null): Node | null {
  return node !== null && isAlias(node) ? source.target(node) : node;
}

function refuse(expansion: Expansion, source: YamlSource, node: Node | null, message: string): null {
  const position = node === null ? null : source.positionOf(node);
  expansion.problems.push(makeProblem(source.file, position, '', message));
  return null;
}
