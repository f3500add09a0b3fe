import * as v from 'valibot';
import { tryParseJson } from '../../base/json.ts';
import { type Parsed, type Schema, tryParse } from '../../base/schema.ts';
import { type Signed, signingKey } from '../../ssh/signature.ts';
import { signed as signedText } from './stored.ts';

export interface Statement {
  readonly signed: Signed;
  /** The key that the signature names. `isAuthentic` checks whether this is true. */
  readonly key: string;
  readonly cluster: string;
  /** Milliseconds since the epoch, on the signer's clock. */
  readonly time: number;
}

type Fields = Schema<{ readonly format: string }>;

/** A statement with the fields of this schema. */
export type StatementOf<S extends Fields> = Statement & Omit<Parsed<S>, 'format'>;

const maxSignedLength = 4_000;

/** Reads a signed JSON object without verifying it. Null: it is malformed. */
export function readStatement<T extends { readonly format: string }>(
  value: unknown,
  schema: Schema<T>,
): (Pick<Statement, 'signed' | 'key'> & Omit<T, 'format'>) | null {
  const signed = tryParse(signedText, value);
  if (signed === undefined || signed.text.length + signed.signature.length > maxSignedLength) return null;
  const key = signingKey(signed.signature);
  const read = v.safeParse(schema, tryParseJson(signed.text), { abortEarly: true });
  if (key === undefined || !read.success) return null;
  const { format: _format, ...fields } = read.output;
  return { signed, key, ...fields };
}

export function isCount(value: unknown, max: number = Number.MAX_SAFE_INTEGER): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max;
}
