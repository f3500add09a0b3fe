// Brings one file into the long form with absolute paths, so that merging knows only one form and no folders.
import { join, resolve, withSlashes } from '../../../../base/local-path.ts';
import type { Lookup } from './interpolate.ts';
import { longMount } from './mounts.ts';
import {
  commands,
  hookVariables,
  isExtension,
  pairMaps,
  patternBelow,
  patterns,
  serviceKeys,
  table,
  variableMaps,
} from './patterns.ts';
import { longPorts } from './ports.ts';
import type { Report } from './report.ts';
import { cutText, joinTexts, literal, rewriteText, sliceText, splitText, type Text } from './text.ts';
import {
  at,
  type Changes,
  change,
  fields,
  isNull,
  itemsOf,
  type List,
  list,
  mapEntries,
  mapItems,
  mapping,
  type Scalar,
  scalar,
  shown,
  stringOf,
  type Tree,
  textOf,
  valueAt,
} from './tree.ts';
import { splitWords } from './words.ts';

export interface Scope {
  /** Where relative paths start. */
  readonly folder: string;
  readonly home: string;
  readonly lookup: Lookup;
  readonly report: Report;
}

/** Returns undefined after a problem. Only a rule for list items may return several values. */
type Rule = (node: Tree, scope: Scope) => Tree | readonly Tree[] | undefined;

const rules = table<Rule>(
  [variableMaps, variables],
  [[...pairMaps, ...hookVariables], pairs],
  [commands, command],
  [serviceKeys('dns_search tmpfs env_file label_file build.no_cache_filter provider.options.*'), asList],
  [serviceKeys('develop.watch.*.ignore develop.watch.*.include'), asList],
  [serviceKeys('dns'), (node) => mapItems(asList(node), (item) => (stringOf(item) === '' ? undefined : item))],
  [serviceKeys('build'), shortFor('context')],
  [serviceKeys('extends'), shortFor('service')],
  [serviceKeys('env_file.*'), shortFor('path')],
  [serviceKeys('secrets.* configs.* build.secrets.*'), shortFor('source')],
  [serviceKeys('depends_on'), names({ condition: 'service_started', required: true })],
  [serviceKeys('networks models'), names(null)],
  [serviceKeys('extra_hosts build.extra_hosts'), hosts],
  [
    serviceKeys('healthcheck.test'),
    (node) => (node.kind === 'list' ? node : list(node, [part(node, 'CMD-SHELL'), node])),
  ],
  [serviceKeys('gpus'), (node) => (node.kind === 'list' ? node : list(node, [fields(node, { count: -1 })]))],
  [serviceKeys('devices.*'), device],
  [serviceKeys('ports.*'), (node, { report }) => longPorts(node, report)],
  [serviceKeys('volumes.*'), (node, scope) => longMount(node, (path) => absoluteOrFolder(path, scope), scope.report)],
  [serviceKeys('build.context build.additional_contexts.*'), buildContext],
  [serviceKeys('env_file.*.path label_file.* extends.file develop.watch.*.path build.ssh.*'), absolute],
  [patterns('', 'secrets.*.file configs.*.file'), absoluteOrFolder],
  [patterns('', 'secrets.* configs.* networks.*'), external],
  [['volumes.*'], (node, scope) => external(boundDevice(node, scope), scope)],
);

export function longForm(node: Tree, pattern: string, scope: Scope): Tree | undefined {
  return expand(node, pattern, scope)[0];
}

function expand(node: Tree, pattern: string, scope: Scope): readonly Tree[] {
  if (isNull(node) || isExtension(pattern)) return [node];
  const rule = rules.get(pattern);
  return [rule === undefined ? node : (rule(node, scope) ?? [])].flat().map((result) => {
    if (result.kind === 'list') return mapItems(result, (item) => expand(item, `${pattern}.*`, scope));
    if (result.kind === 'scalar') return result;
    return mapEntries(result, (value, key) => longForm(value, patternBelow(pattern, key), scope));
  });
}

/** A value inside the long form of `node`. It has the origin of the node, but not its tag. */
function part(node: Tree, value: Text | Scalar['value']): Scalar {
  return scalar({ origin: node.origin, ...('failed' in node && { failed: true }) }, value);
}

export function absolute(node: Tree, { folder, home }: Scope): Scalar {
  const text = textOf(node);
  if (/^(?:$|\/|[a-z]:[\\/]|\\\\)/i.test(text.value)) {
    const path = withSlashes(text.value);
    return scalar(node, path === text.value ? text : rewriteText(text, path));
  }
  const path = text.value.startsWith('~') ? resolve(join(home, text.value.slice(1))) : resolve(folder, text.value);
  return { ...scalar(node, rewriteText(text, path)), ...(!text.value.startsWith('~') && { wasRelative: true }) };
}

function absoluteOrFolder(node: Tree, scope: Scope): Scalar {
  return stringOf(node) === '' ? scalar(node, scope.folder) : absolute(node, scope);
}

function buildContext(node: Tree, scope: Scope): Tree {
  return /:\/\/|^(?:service:|github\.com\/|git@)/.test(stringOf(node)) ? node : absoluteOrFolder(node, scope);
}

function asList(node: Tree): List {
  return list(node, node.kind === 'list' ? node.items : [part(node, textOf(node))]);
}

function shortFor(key: string): Rule {
  return (node) => (node.kind === 'scalar' ? fields(node, { [key]: part(node, textOf(node)) }) : node);
}

function names(value: Changes | null): Rule {
  return (node, { report }) => {
    if (node.kind !== 'list') return node;
    const entries = new Map<string, Tree>();
    for (const item of node.items) {
      const from = { origin: item.origin, name: part(item, textOf(item)) };
      if (entries.has(stringOf(item))) report.problem(item, 'the list has this item twice; remove one');
      entries.set(stringOf(item), value === null ? scalar(from, null) : fields(from, value));
    }
    return mapping(node, entries);
  };
}

function pairs(node: Tree): Tree {
  if (node.kind !== 'list') return node;
  const entries = node.items
    .filter((item) => item.tag !== 'reset')
    .map((item) => {
      const [name, value] = cutText(textOf(item), '=');
      return [name.value, { ...scalar(item, value), name: part(item, name) }] as const;
    });
  return mapping(node, entries);
}

function variables(node: Tree, { lookup, report }: Scope): Tree {
  const map = pairs(node);
  if (map.kind !== 'mapping') return map;
  return mapEntries(map, (value, name) => {
    if (node.kind === 'list' && /\s$/.test(name))
      return report.problem(value, 'a space after the name; write NAME=VALUE');
    if (name === '') return undefined;
    return isNull(value) && value.tag !== 'reset' ? scalar(value, lookup(name) ?? null) : value;
  });
}

function command(node: Tree, { report }: Scope): Tree | undefined {
  if (node.kind !== 'scalar') return node;
  const split = splitWords(textOf(node));
  if ('problem' in split) {
    return report.problem(node, `cannot split the command into words: ${split.problem}; write it as a list`);
  }
  if (split.operator !== null) {
    const message =
      'the command ends at the first ; & | < or > outside of quotes, as in Compose, because no shell runs it';
    report.warning(node, `${message}; use sh -c '…' to run all of it`, 'invalid');
  }
  return list(
    node,
    split.words.map((word) => part(node, word)),
  );
}

function hosts(node: Tree, { report }: Scope): Tree {
  const entry = (from: Tree, name: Text, address: Text): Tree => {
    const bare = /^\[.+\]$/.test(address.value) ? sliceText(address, 1, address.value.length - 1) : address;
    return part(from, joinTexts([name, literal('='), bare]));
  };
  if (node.kind === 'mapping') {
    const entries = [...node.entries].flatMap(([name, value]) =>
      itemsOf(value).map((address) => entry(address, literal(name), textOf(address))),
    );
    return list(node, entries);
  }
  return mapItems(asList(node), (item) => {
    const [name, addresses] = cutText(textOf(item), stringOf(item).includes('=') ? '=' : ':');
    if (addresses === null || !/^[^:]+$/.test(name.value)) {
      return report.problem(item, `expected NAME=ADDRESS, not ${shown(item)}`);
    }
    return splitText(addresses, ',').map((address) => entry(item, name, address));
  });
}

function device(node: Tree, { report }: Scope): Tree | undefined {
  if (node.kind !== 'scalar') {
    return at(node, 'target') === undefined ? report.problem(node, 'the key target is missing; add it') : node;
  }
  const [source, target, permissions = 'rwm', more] = splitText(textOf(node), ':');
  if (more !== undefined) return report.problem(node, `expected SOURCE[:TARGET[:PERMISSIONS]], not ${shown(node)}`);
  return fields(node, { source, target: target?.value ? target : source, permissions });
}

/** Converts the old form `external: { name: NAME }`. */
function external(node: Tree, { report }: Scope): Tree {
  const old = at(node, 'external');
  if (node.kind !== 'mapping' || old?.kind !== 'mapping') return node;
  const [name, oldName] = [at(node, 'name'), at(old, 'name')];
  if (name !== undefined && oldName !== undefined && stringOf(name) !== stringOf(oldName)) {
    report.problem(oldName, 'differs from the key name; write external: true');
  }
  return change(node, { external: scalar(old, true), name: name ?? oldName });
}

function boundDevice(node: Tree, scope: Scope): Tree {
  const [options, path] = [at(node, 'driver_opts'), at(node, 'driver_opts', 'device')];
  if (node.kind !== 'mapping' || options?.kind !== 'mapping' || typeof valueAt(path) !== 'string') return node;
  if (valueAt(node, 'driver') !== 'local' || valueAt(options, 'o') !== 'bind') return node;
  return change(node, { driver_opts: change(options, { device: absolute(path!, scope) }) });
}
