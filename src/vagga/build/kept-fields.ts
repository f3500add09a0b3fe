import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readOptionalFile } from '../base/optional-file.ts';
import type { Field } from '../version/field.ts';
import { fieldsSchema } from './stored.ts';

// Stores the version fields of a build next to its root, for comparison with later versions.

const fieldsFile = 'version.json';

export function keepFields(folder: string, fields: readonly Field[]): void {
  writeFileSync(join(folder, fieldsFile), JSON.stringify(fields));
}

/** Null: the build has no readable record. */
export function fieldsOfBuild(folder: string): readonly Field[] | null {
  return readOptionalFile(join(folder, fieldsFile), fieldsSchema);
}
