// Schemas for fields that must not cost the whole document, because that would hide a snapshot, a volume or a backup.
import * as v from 'valibot';
import { describedAs } from '../../base/schema.ts';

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
  return v.exactOptional(describedAs<v.GenericSchema>(parsing, schema) as S);
}

export const trueOrAbsent = orAbsent(v.literal(true));

/** A measurement. One that has failed is NaN, and so null in JSON. */
export const figure = v.fallback(v.number(), 0);
