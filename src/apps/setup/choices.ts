import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { errorText } from '../../base/error-text.ts';
import { isObject, type JsonObject, objectOf, parseJson } from '../../base/json.ts';
import type { Parsed } from '../../base/schema.ts';
import { readTextFile } from '../../base/text-file.ts';
import { formats, NewerFormat } from '../../formats/table.ts';
import { ensureText } from './files.ts';
import { choicesSchema, setupFile } from './stored.ts';

/** The options of `stellwerk setup` that later runs keep. Joining hosts inherit all but `router`. */
export type Choices = Parsed<typeof choicesSchema>;

export const isChoice = Object.fromEntries(
  Object.entries(choicesSchema.entries).map(([name, schema]) => [
    name,
    (value: unknown): boolean => v.is(schema, value),
  ]),
) as Readonly<Record<keyof Choices, (value: unknown) => boolean>>;

/** Leaves out unknown keys and invalid values. */
export function choicesIn(value: unknown): Partial<Choices> {
  if (!isObject(value)) return {};
  return Object.fromEntries(
    Object.entries(isChoice).flatMap(([name, isValid]) => (isValid(value[name]) ? [[name, value[name]]] : [])),
  );
}

/** Null: this host is not set up for apps. */
export function readChoices(configDir: string): Partial<Choices> | null {
  const stored = readStored(fileOf(configDir));
  return stored && choicesIn(stored);
}

/** Throws for an invalid value, because setup would replace it with the default. */
function readStored(file: string): JsonObject | null {
  if (!existsSync(file)) return null;
  try {
    const text = readTextFile(file);
    setupFile.parse(text);
    // The result of the schema would lack the unknown keys, and have another order.
    return objectOf(parseJson(text));
  } catch (error) {
    if (error instanceof NewerFormat) throw error.at(file);
    throw new Error(`${file}: ${errorText(error)}; remove it and run "stellwerk setup" with all options`);
  }
}

/** Keeps unknown keys. Returns whether the choices changed. */
export function writeChoices(configDir: string, choices: Choices): boolean {
  const file = fileOf(configDir);
  return ensureText(
    file,
    `${JSON.stringify({ ...readStored(file), ...choices, format: formats.setup.number }, null, 2)}\n`,
  );
}

function fileOf(configDir: string): string {
  return join(configDir, 'setup.json');
}
