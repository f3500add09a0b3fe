// Building blocks for the files contract.ts.
import * as v from 'valibot';
import { describedAs, whole } from '../base/schema.ts';
import type { Typed } from './endpoint.ts';

/** An answer of the agent that has a type but no schema. Answers between agents need a schema. */
export function typed<T>(): Typed<T> {
  return v.any();
}

/** An answer that is no JSON, such as a file, a page or a redirect. */
export const noJson: v.GenericSchema<never> = v.never();

/** The description appears in the OpenAPI document. */
export function described<S extends v.GenericSchema>(schema: S, description: string) {
  return v.pipe(schema, v.description<v.InferOutput<S>, string>(description));
}

/** A parameter of a query that is true if it is present, with any value. */
export const flag: v.GenericSchema<string | undefined, boolean> = describedAs(
  v.pipe(
    v.optional(v.string()),
    v.transform((value) => value !== undefined),
  ),
  v.optional(v.literal(true)),
);

/** A number in a query or a path. */
export function numeral(schema: v.GenericSchema<number> = whole()): v.GenericSchema<string, number> {
  const toNumber = (text: string): number => (/^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text) ? Number(text) : Number.NaN);
  return describedAs(v.pipe(v.string(), v.transform(toNumber), schema), schema);
}

/** A parameter that a query can have any number of times. */
export function repeated<T>(item: v.GenericSchema<string, T>): v.GenericSchema<string[] | undefined, T[]> {
  return Object.assign(v.optional(v.array(item), []), { isRepeated: true });
}
