import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../base/replace-file.ts';
import { parseShallowJson } from '../base/shallow-json.ts';
import type { DesiredInstance } from './desired.ts';

/** Raised whenever DesiredInstance changes in a way that an older tree's files do not have. */
const format = 1;
function fileOf(dir: string): string {
  return join(dir, 'definition.json');
}

/** Keeps the definition that an instance is started with: a later tree may find its config refused. */
export function writeDefinition(dir: string, instance: DesiredInstance): void {
  const path = fileOf(dir);
  // Only for the tree's own user, like the plan: secrets are sealed in it, and environments are not.
  replaceFile(path, encodeDefinition(instance), { mode: 0o600, temporary: `${path}.new`, durable: false });
}

export function encodeDefinition({ secrets, ...instance }: DesiredInstance): string {
  return JSON.stringify({
    format,
    instance: { ...instance, secrets: secrets && { ...secrets, values: [...secrets.values] } },
  });
}

/** Null where there is none, or one of another format. */
export function readDefinition(dir: string, name: string): DesiredInstance | null {
  try {
    return parseDefinition(readFileSync(fileOf(dir), 'utf8'), name);
  } catch {
    return null;
  }
}

export function parseDefinition(text: string, name: string): DesiredInstance | null {
  const read = parseShallowJson(text) as {
    readonly format?: unknown;
    readonly instance?: Omit<DesiredInstance, 'secrets'> & {
      readonly secrets: { readonly values: readonly [string, readonly string[]][] } | null;
    };
  } | null;
  if (read?.format !== format || read.instance?.name !== name) return null;
  const { secrets, ...instance } = read.instance;
  return { ...instance, secrets: secrets && { ...secrets, values: new Map(secrets.values) } } as DesiredInstance;
}

/** It is not wanted any more: no later tree may take it up. */
export function dropDefinition(dir: string): void {
  rmSync(fileOf(dir), { force: true });
}
