// The rules of the loader are tables by pattern: a key path with `*` for each list index and each name that users choose.

export function patterns(prefix: string, keys: string): readonly string[] {
  return keys
    .trim()
    .split(/\s+/)
    .map((key) => prefix + key);
}

export function serviceKeys(keys: string): readonly string[] {
  return patterns('services.*.', keys);
}

/** Creates a table from groups of patterns that share a rule. */
export function table<Rule>(...groups: readonly (readonly [readonly string[], Rule])[]): ReadonlyMap<string, Rule> {
  return new Map(groups.flatMap(([keys, rule]) => keys.map((key) => [key, rule] as const)));
}

export const resourceSections: readonly string[] = ['networks', 'volumes', 'secrets', 'configs'];
export const sections: readonly string[] = ['services', ...resourceSections, 'models'];
export const hooks = serviceKeys('pre_start.* post_start.* pre_stop.* develop.watch.*.exec');
export const commands = [...serviceKeys('command entrypoint'), ...hooks.map((hook) => `${hook}.command`)];
export const deviceRequests = serviceKeys('gpus.* deploy.resources.reservations.devices.*');

/** Mappings in which a name without a value takes it from the environment. */
export const variableMaps = serviceKeys('environment build.args');
export const hookVariables = hooks.map((hook) => `${hook}.environment`);

/** Mappings of strings that may be written as a list of `NAME=VALUE`. */
export const pairMaps = [
  ...serviceKeys('annotations labels sysctls deploy.labels volumes.*.volume.labels'),
  ...serviceKeys('build.labels build.additional_contexts build.ssh'),
  ...resourceSections.map((section) => `${section}.*.labels`),
  ...deviceRequests.map((request) => `${request}.options`),
];

export const optionMaps = [
  ...serviceKeys('logging.options storage_opt networks.*.driver_opts'),
  ...patterns('networks.*.ipam.', 'options config.*.aux_addresses'),
  ...resourceSections.map((section) => `${section}.*.driver_opts`),
];

const dictionaries = new Set([
  ...sections,
  ...variableMaps,
  ...hookVariables,
  ...pairMaps,
  ...optionMaps,
  ...serviceKeys('depends_on networks models ulimits build.ulimits provider.options'),
]);

/** Whether users choose the keys of this mapping. */
export function isDictionary(pattern: string): boolean {
  return dictionaries.has(pattern);
}

export function patternBelow(pattern: string, key: string): string {
  // No rule applies inside an extension, whatever its name contains.
  const step = isDictionary(pattern) ? '*' : key.startsWith('x-') ? 'x-' : key;
  return pattern === '' ? step : `${pattern}.${step}`;
}

export function isExtension(pattern: string): boolean {
  return pattern.endsWith('x-');
}
