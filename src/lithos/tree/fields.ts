// Building blocks for the schemas of what a tree receives and stores.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { type Schema, whole } from '../../base/schema.ts';

/** Any other value than `true` counts as absent. */
export const mark = v.fallback(v.optional(v.literal(true)), undefined);

/** Any other value than `true` counts as false. */
export const isTrue = v.fallback(v.boolean(), false);

export const portNumber = whole(1, 65_535);

/** A missing or invalid value counts as null. */
export function orNull<S extends v.GenericSchema>(schema: S): Schema<v.InferOutput<S> | null> {
  return v.fallback(v.nullable<v.GenericSchema<unknown, v.InferOutput<S>>>(schema), null);
}

/** `what` completes "expected". */
export function textThat(holds: (text: string) => boolean, what: string): v.GenericSchema<string> {
  return v.pipe(v.string(`expected ${what}`), v.check(holds, `expected ${what}`));
}

/** It has no zone, which may contain any character. */
export const plainAddress = textThat((text) => isIP(text) !== 0 && !text.includes('%'), 'an IP address');

/**
 * For a large value that only a tree writes. It needs no more than the fields of `outline`, and passes without a copy,
 * with all the fields that its version has.
 */
export function outlined<T>(outline: v.GenericSchema, what: string): v.GenericSchema<T> {
  return v.custom<T>((value) => v.is(outline, value), `expected ${what}`);
}
