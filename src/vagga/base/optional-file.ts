import { readFileSync } from 'node:fs';
import { type Parsed, parse, type Schema } from '../../base/schema.ts';

/** For a file of JSON that a build can do without. Null: it is missing, unreadable or damaged. */
export function readOptionalFile<S extends Schema>(path: string, schema: S): Parsed<S> | null {
  try {
    return parse(schema, JSON.parse(readFileSync(path, 'utf8')));
  } catch {
    return null;
  }
}
