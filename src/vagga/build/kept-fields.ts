import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Field } from '../version/field.ts';

// What went into a build, beside its root: what a later version is compared with.

const fieldsFile = 'version.json';

export function keepFields(folder: string, fields: readonly Field[]): void {
  writeFileSync(join(folder, fieldsFile), JSON.stringify(fields));
}

/** Null: an earlier vagga built it. */
export function fieldsOfBuild(folder: string): readonly Field[] | null {
  try {
    return JSON.parse(readFileSync(join(folder, fieldsFile), 'utf8')) as readonly Field[];
  } catch {
    return null;
  }
}
