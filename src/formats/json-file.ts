// Stored files of JSON. Each file stored.ts declares those of its subject.
import type * as v from 'valibot';
import { isObject, parseJson } from '../base/json.ts';
import { type Parsed, parse } from '../base/schema.ts';
import { readStoredFile } from './stored-file.ts';
import { type FormatName, formats, knownFormat } from './table.ts';

export interface JsonFile<T> {
  readonly format: FormatName;
  readonly schema: v.GenericSchema;
  /** Throws `NewerFormat`, or another Error that says what is damaged. */
  parse(text: string | Buffer): T;
  /** As `readStoredFile`: a damaged file is moved aside and reported, and gives null like a missing one. */
  read(path: string, report: (line: string) => void): T | null;
  /** In the present format. */
  text(value: T): string;
}

/** `numberField` has the number of the format, and is no part of the schema. A file without it has format 1. */
export function jsonFile<S extends v.GenericSchema>(
  format: FormatName,
  schema: S,
  numberField: 'version' | 'format' | null = 'version',
): JsonFile<Parsed<S>> {
  const parseText = (text: string | Buffer): Parsed<S> => {
    const value = parseJson(text.toString());
    // A newer format need not match the schema, and must not be taken for damage.
    if (numberField !== null) {
      if (!isObject(value)) throw new Error('expected an object');
      knownFormat(format, value[numberField]);
    }
    return parse(schema, value);
  };
  return {
    format,
    schema,
    parse: parseText,
    read: (path, report) => readStoredFile(path, parseText, report),
    text: (value) =>
      `${JSON.stringify(numberField === null ? value : { [numberField]: formats[format].number, ...(value as object) })}\n`,
  };
}
