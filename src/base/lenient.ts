// Schemas for fields that must not cost the whole document, because that would hide a volume, a container or a right.
import * as v from 'valibot';
import { describedAs, type Schema } from './schema.ts';

/** An optional field. A value that does not match reads as undefined. */
export function orAbsent<S extends v.GenericSchema>(schema: S): v.ExactOptionalSchema<S, undefined> {
  return v.fallback(v.exactOptional(schema), undefined as never);
}

/** An optional number. JSON has null in place of one that is not finite, which reads as undefined. */
export function nullAsAbsent<S extends v.GenericSchema>(schema: S): v.ExactOptionalSchema<S, undefined> {
  const parsing = v.pipe(
    v.nullable(schema),
    v.transform((value) => value ?? undefined),
  );
  return v.exactOptional(describedAs(parsing, schema) as S);
}

export const trueOrAbsent = orAbsent(v.literal(true));

/** A measurement. One that has failed is NaN, and so null in JSON. */
export const figure = v.fallback(v.number(), 0);

/** Any other value than `true` counts as false. */
export const isTrue = v.fallback(v.boolean(), false);

/** A missing or invalid value counts as null. */
export function orNull<S extends v.GenericSchema>(schema: S): Schema<v.InferOutput<S> | null> {
  return v.fallback(v.nullable<v.GenericSchema<unknown, v.InferOutput<S>>>(schema), null);
}

/**
 * For a large value that only our own code writes. It needs no more than the fields of `outline`, and passes without a copy,
 * with all the fields that its version has.
 */
export function outlined<T>(outline: v.GenericSchema, what: string): v.GenericSchema<T> {
  return v.custom<T>((value) => v.is(outline, value), `expected ${what}`);
}

/** A stored list that leaves out a wrong item, because the other items must still take effect. */
export function validItems<T>(item: v.GenericSchema<unknown, T>): v.GenericSchema<unknown[], T[]> {
  return v.pipe(
    v.array(v.unknown()),
    v.transform((items) =>
      items.map((each) => v.safeParse(item, each)).flatMap((each) => (each.success ? [each.output] : [])),
    ),
  );
}
