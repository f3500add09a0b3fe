import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { formats, knownFormat } from '../../formats/table.ts';
import type { DesiredInstance } from './desired.ts';

export function definitionFileOf(dir: string): string {
  return join(dir, 'definition.json');
}

/** Saves the definition that an instance starts with. A later tree needs it if the config is then refused. */
export function writeDefinition(dir: string, instance: DesiredInstance): void {
  const path = definitionFileOf(dir);
  // Private to the tree's user, like the plan: secrets are encrypted in it, but the environment is not.
  replaceFile(path, encodeDefinition(instance), { mode: 0o600, durable: false });
}

export function encodeDefinition({ secrets, ...instance }: DesiredInstance): string {
  return JSON.stringify({
    format: formats.instance.number,
    instance: { ...instance, secrets: secrets && { ...secrets, values: [...secrets.values] } },
  });
}

/** Returns null if the file is missing or unreadable. A tree does not start beside one of a newer format. */
export function readDefinition(dir: string, name: string): DesiredInstance | null {
  try {
    return parseDefinition(readFileSync(definitionFileOf(dir), 'utf8'), name);
  } catch {
    return null;
  }
}

export function parseDefinition(text: string, name: string): DesiredInstance | null {
  const read = parseJson(text) as {
    readonly format?: unknown;
    readonly instance?: Omit<DesiredInstance, 'secrets'> & {
      readonly secrets: { readonly values: readonly [string, readonly string[]][] } | null;
    };
  } | null;
  knownFormat('instance', read?.format);
  if (read?.instance?.name !== name) return null;
  const { secrets, ...instance } = read.instance;
  return { ...instance, secrets: secrets && { ...secrets, values: new Map(secrets.values) } } as DesiredInstance;
}

/** Removes the definition of an unwanted instance so that no later tree starts it again. */
export function dropDefinition(dir: string): void {
  rmSync(definitionFileOf(dir), { force: true });
}
