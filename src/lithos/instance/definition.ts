import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import type { DesiredInstance } from './desired.ts';

/** Increment when a change to DesiredInstance makes the files of older trees incompatible. */
const format = 1;
function fileOf(dir: string): string {
  return join(dir, 'definition.json');
}

/** Saves the definition that an instance starts with. A later tree needs it if the config is then refused. */
export function writeDefinition(dir: string, instance: DesiredInstance): void {
  const path = fileOf(dir);
  // Private to the tree's user, like the plan: secrets are encrypted in it, but the environment is not.
  replaceFile(path, encodeDefinition(instance), { mode: 0o600, durable: false });
}

export function encodeDefinition({ secrets, ...instance }: DesiredInstance): string {
  return JSON.stringify({
    format,
    instance: { ...instance, secrets: secrets && { ...secrets, values: [...secrets.values] } },
  });
}

/** Returns null if the file is missing or has another format. */
export function readDefinition(dir: string, name: string): DesiredInstance | null {
  try {
    return parseDefinition(readFileSync(fileOf(dir), 'utf8'), name);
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
  if (read?.format !== format || read.instance?.name !== name) return null;
  const { secrets, ...instance } = read.instance;
  return { ...instance, secrets: secrets && { ...secrets, values: new Map(secrets.values) } } as DesiredInstance;
}

/** Removes the definition of an unwanted instance so that no later tree starts it again. */
export function dropDefinition(dir: string): void {
  rmSync(fileOf(dir), { force: true });
}
