import { commands, pairMaps, patternBelow, serviceKeys, table, variableMaps } from './patterns.ts';
import {
  at,
  filterEntries,
  identity,
  isNull,
  type List,
  type Mapping,
  mapEntries,
  mapItems,
  stringOf,
  type Tree,
  valueAt,
  withLost,
} from './tree.ts';

/** The later value replaces the earlier one, even if it is null. */
const replaced = new Set([
  ...commands,
  ...serviceKeys('healthcheck.test'),
  ...[...variableMaps, ...pairMaps].map((pattern) => `${pattern}.*`),
]);

function target(folder: string): (item: Tree) => string {
  return (item) => stringOf(at(item, 'target')) || `${folder}/${stringOf(at(item, 'source'))}`;
}

function port(item: Tree): string {
  const [address, published, number, protocol] = ['host_ip', 'published', 'target', 'protocol'].map((key) =>
    valueAt(item, key),
  );
  return JSON.stringify([address ?? '0.0.0.0', published, Number(number), protocol]);
}

/** In these lists, an item replaces an earlier one with the same key. */
const itemKeys = table<(item: Tree) => string>(
  [
    serviceKeys('cap_add cap_drop dns dns_opt dns_search expose links profiles tmpfs build.tags'),
    (item) => stringOf(item).split('=', 1)[0]!,
  ],
  [serviceKeys('networks.*.aliases networks.*.link_local_ips'), stringOf],
  [serviceKeys('volumes devices configs'), target('')],
  [serviceKeys('secrets'), target('/run/secrets')],
  [serviceKeys('env_file'), (item) => stringOf(at(item, 'path'))],
  [serviceKeys('ports'), port],
);

/** Merges two values in the long form. The result keeps the tags of `over`, so that they also apply to earlier files. */
export function merge(base: Tree | undefined, over: Tree, pattern: string): Tree {
  if (base === undefined || over.tag !== undefined || replaced.has(pattern)) return over;
  if (isNull(over)) return base;
  if (base.kind === 'list' && over.kind === 'list') return mergeLists(base, over, pattern);
  if (base.kind !== 'mapping' || over.kind !== 'mapping') return over;
  const drivers = [valueAt(base, 'driver'), valueAt(over, 'driver')];
  if (pattern === 'services.*.logging' && !drivers.includes(undefined) && drivers[0] !== drivers[1]) return over;
  return mergeMappings(base, over, pattern);
}

export function mergeMappings(base: Mapping, over: Mapping, pattern: string): Mapping {
  const entries = new Map(base.entries);
  for (const [key, value] of over.entries) entries.set(key, merge(entries.get(key), value, patternBelow(pattern, key)));
  return withLost({ ...base, entries }, over.lost ?? []);
}

function mergeLists(base: List, over: List, pattern: string): List {
  if (pattern === 'networks.*.ipam.config') {
    const earlier = (pool: Tree): Tree | undefined =>
      base.items.find((other) => valueAt(other, 'subnet') === valueAt(pool, 'subnet'));
    return mapItems(over, (pool) => merge(earlier(pool), pool, `${pattern}.*`));
  }
  const known = new Set(base.items.map(identity));
  const added = over.items.filter((item) => !known.has(identity(item)) && known.add(identity(item)));
  return { ...base, items: [...base.items, ...added] };
}

/** Completes a merge: removes the tags, the values with `!reset`, and list items that a later one replaces. */
export function settle({ tag: _, ...node }: Tree, pattern: string): Tree {
  if (node.kind === 'scalar') return node;
  if (node.kind === 'mapping') {
    const kept = filterEntries(node, (value) => value.tag !== 'reset');
    return mapEntries(kept, (value, key) => settle(value, patternBelow(pattern, key)));
  }
  const items = node.items.filter((item) => item.tag !== 'reset').map((item) => settle(item, `${pattern}.*`));
  const keyOf = itemKeys.get(pattern);
  return { ...node, items: keyOf ? [...new Map(items.map((item) => [keyOf(item), item])).values()] : items };
}
