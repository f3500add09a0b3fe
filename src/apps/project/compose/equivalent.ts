// Lists the keys of the stellwerk.yaml that has the same meaning as a Compose project.
import { chooser } from '../choose.ts';
import { byPath, type Group, type Key } from '../manifest/declaration.ts';
import { valueAt } from '../manifest/defaults.ts';
import { appKeys, jobKeys, processKeys } from '../manifest/keys.ts';
import type { Declared, Manifest } from '../manifest/manifest.ts';
import { type Setting, Settings } from '../settings.ts';

/** Sealed variables become secrets, so that the result has none of their values. */
export function equivalentSettings(name: string, manifest: Manifest): readonly Setting[] {
  const settings = new Settings();
  const add = (
    keys: Readonly<Record<string, Key | Group>>,
    values: object,
    pathOf: Declared['pathOf'],
    to: Settings,
  ): void => {
    const choose = chooser(keys, values, (key) => manifest.originOf(pathOf(key)), to);
    for (const path of byPath(keys).keys()) if (valueAt(values, path) != null) choose(path as never);
  };
  const others = Object.fromEntries(
    Object.entries(appKeys).filter(([key]) => !['name', 'compose', 'processes', 'jobs'].includes(key)),
  );
  settings.note('name', name, 'the name of the app');
  add(others, manifest.keys, (key) => key, settings);
  for (const { name, keys, sealed, pathOf } of manifest.processes) {
    const secrets = keys.secrets && [...(sealed?.environ.keys() ?? []), ...keys.secrets];
    add(processKeys, { ...keys, secrets }, pathOf, settings.below('processes', name));
  }
  for (const { name, keys, pathOf } of manifest.jobs) add(jobKeys, keys, pathOf, settings.below('jobs', name));
  return settings.all;
}

/** What the user must still do before that manifest can replace the Compose files. */
export function remainingSteps({ processes }: Manifest): readonly string[] {
  return processes.flatMap(({ name, keys, sealed }) => [
    ...[...(sealed?.environ ?? [])].map(
      ([variable, { masked }]) => `${name} needs the secret ${variable}, with the value ${masked}`,
    ),
    ...[...(sealed?.files.keys() ?? [])].map(
      (path) => `${name} needs the secret ${keys.secretFiles?.get(path)?.secret}, with the content of ${path}`,
    ),
    ...[...(sealed?.words.keys() ?? [])].map(
      (word) => `${name} has variables in ${JSON.stringify(word)}; let a shell expand them from secrets`,
    ),
  ]);
}
