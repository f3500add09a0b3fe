import type { EnvValues } from './env-file.ts';
import type { Files } from './files.ts';
import type { Lookup } from './interpolate.ts';
import type { Report } from './report.ts';
import {
  at,
  change,
  entriesOf,
  isNull,
  itemsOf,
  type Mapping,
  mapping,
  shown,
  type Tree,
  textOf,
  valueAt,
} from './tree.ts';

/** Adds the values of `env_file` to `environment`, and those of `label_file` to `labels`. The Compose file wins. */
export function withServiceFiles(
  service: Mapping,
  serviceName: string,
  lookup: Lookup,
  files: Files,
  report: Report,
): Mapping {
  const own: Lookup = (name) => {
    const value = at(service, 'environment', name);
    return lookup(name) ?? (isNull(value) ? undefined : textOf(value));
  };
  const variables: EnvValues = new Map();
  for (const entry of itemsOf(at(service, 'env_file'))) {
    const [path, format] = [at(entry, 'path'), at(entry, 'format')];
    const options = { isRequired: valueAt(entry, 'required') !== false, isRaw: valueAt(format) === 'raw' };
    if (format !== undefined && !options.isRaw) report.problem(format, `expected raw, not ${shown(format)}`);
    else if (path !== undefined) files.addEnvFile(path, 'service', variables, own, options).services.add(serviceName);
    else if (options.isRequired) report.problem(entry, 'the path is empty; name a file', 'missing-file');
  }
  const labels: EnvValues = new Map();
  for (const path of itemsOf(at(service, 'label_file'))) files.addVariables(path, labels, () => undefined);

  const combined = (key: string, fileKey: string, values: EnvValues): Tree | undefined => {
    const given = at(service, key);
    // A variable without a name cannot be passed to a process.
    values.delete('');
    return values.size === 0 ? given : mapping(given ?? at(service, fileKey)!, [...values, ...entriesOf(given)]);
  };
  return change(service, {
    environment: combined('environment', 'env_file', variables),
    labels: combined('labels', 'label_file', labels),
    env_file: undefined,
  });
}
