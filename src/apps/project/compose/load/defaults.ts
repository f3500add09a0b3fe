// Adds what Compose implies once all files are merged.
import { deviceRequests, hooks, isExtension, patternBelow, resourceSections, serviceKeys, table } from './patterns.ts';
import { cutText, joinTexts, literal, sliceText } from './text.ts';
import {
  at,
  change,
  entriesOf,
  fields,
  filterEntries,
  isNull,
  itemsOf,
  list,
  type Mapping,
  mapEntries,
  mapItems,
  mapping,
  type Scalar,
  scalar,
  stringOf,
  type Tree,
  textOf,
  valueAt,
  withDefaults,
} from './tree.ts';

/** With the value `service:NAME`, these keys share a namespace with another service. */
export const namespaceKeys: readonly string[] = ['network_mode', 'ipc', 'pid', 'uts'];

const empty = ({ origin }: Tree): Mapping => mapping({ origin });

const rules = table<(node: Mapping) => Mapping>(
  [['services.*'], service],
  [serviceKeys('build'), build],
  [serviceKeys('build.args'), (node) => filterEntries(node, (value) => !isNull(value))],
  [serviceKeys('deploy'), (node) => withDefaults(node, { resources: empty(node), placement: empty(node) })],
  [serviceKeys('depends_on.*'), (node) => withDefaults(node, { required: true })],
  [
    serviceKeys('secrets.*'),
    (node) => withDefaults(node, { target: joinTexts([literal('/run/secrets/'), textOf(at(node, 'source'))]) }),
  ],
  [deviceRequests, (node) => (node.entries.has('device_ids') ? node : withDefaults(node, { count: -1 }))],
  [hooks, (node) => withDefaults(node, { command: null })],
  [['networks.*'], (node) => withDefaults(node, { ipam: empty(node) })],
);

export function withProjectDefaults(project: Mapping, name: string): Mapping {
  const networks = at(project, 'networks') ?? empty(project);
  const complete = change(project, {
    name: scalar(at(project, 'name') ?? { origin: project.origin }, name),
    services: at(project, 'services') ?? empty(project),
    networks: networks.kind === 'mapping' ? withDefaults(networks, { default: empty(networks) }) : networks,
  });
  const named = mapEntries(complete, (section, kind) =>
    resourceSections.includes(kind) && section.kind === 'mapping'
      ? mapEntries(section, (node, key) => resource(node.kind === 'mapping' ? node : mapping(node), key, name))
      : section,
  );
  return apply(named, '') as Mapping;
}

function apply(node: Tree, pattern: string): Tree {
  if (node.kind === 'scalar' || isExtension(pattern)) return node;
  if (node.kind === 'list') return mapItems(node, (item) => apply(item, `${pattern}.*`));
  return mapEntries(rules.get(pattern)?.(node) ?? node, (value, key) => apply(value, patternBelow(pattern, key)));
}

function resource(node: Mapping, key: string, project: string): Mapping {
  const isExternal = /^(?:true|y|yes|on)$/i.test(stringOf(at(node, 'external')));
  return withDefaults(node, { name: isExternal ? key : `${project}_${key}` });
}

function sortedHosts(node: Mapping): Mapping {
  const hosts = at(node, 'extra_hosts');
  const byText = (a: Tree, b: Tree): number => (stringOf(a) < stringOf(b) ? -1 : 1);
  return change(node, { extra_hosts: hosts && list(hosts, itemsOf(hosts).toSorted(byText)) });
}

function build(node: Mapping): Mapping {
  return sortedHosts(node.entries.has('dockerfile_inline') ? node : withDefaults(node, { dockerfile: 'Dockerfile' }));
}

function service(node: Mapping): Mapping {
  const [policy, preStart, deploy, scale] = ['pull_policy', 'pre_start', 'deploy', 'scale'].map((key) => at(node, key));
  const hasNetwork = ['network_mode', 'provider'].some((key) => node.entries.has(key) || node.lost?.includes(key));
  const joinsDefault = !hasNetwork && entriesOf(at(node, 'networks')).size === 0;
  const withImage = (hook: Tree): Tree =>
    hook.kind === 'mapping' ? withDefaults(hook, { image: at(node, 'image') }) : hook;
  return change(sortedHosts(withDefaults(node, { command: null, entrypoint: null })), {
    pull_policy: policy && valueAt(policy) === 'if_not_present' ? scalar(policy, 'missing') : policy,
    pre_start: preStart?.kind === 'list' ? mapItems(preStart, withImage) : preStart,
    deploy: deploy?.kind === 'mapping' ? withDefaults(deploy, { replicas: scale }) : deploy,
    networks: joinsDefault ? fields({ origin: node.origin }, { default: null }) : at(node, 'networks'),
    depends_on: dependencies(node),
  });
}

/** Returns the services whose namespaces or volumes a service uses. */
export function sharedServices(node: Tree): readonly Scalar[] {
  const namespaces = namespaceKeys
    .flatMap((key) => at(node, key) ?? [])
    .filter((mode) => stringOf(mode).startsWith('service:'));
  const volumes = itemsOf(at(node, 'volumes_from')).filter((item) => !stringOf(item).startsWith('container:'));
  return [
    ...namespaces.map((mode) => scalar(mode, sliceText(textOf(mode), 'service:'.length))),
    ...volumes.map((item) => scalar(item, cutText(textOf(item), ':')[0])),
  ];
}

export function linkedService(link: Tree): Scalar {
  return scalar(link, cutText(textOf(link), ':')[0]);
}

function dependencies(node: Mapping): Tree {
  const given = at(node, 'depends_on') ?? empty(node);
  const entries = new Map(entriesOf(given));
  for (const name of [...itemsOf(at(node, 'links')).map(linkedService), ...sharedServices(node)]) {
    if (entries.has(stringOf(name))) continue;
    const restart = !/\.volumes_from\[\d+\]$/.test(name.origin.key);
    entries.set(
      stringOf(name),
      fields({ origin: name.origin, name }, { condition: 'service_started', restart, required: true }),
    );
  }
  return mapping(given, entries);
}
