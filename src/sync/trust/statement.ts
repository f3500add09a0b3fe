import { type Signed, signingKey } from '../../ssh/signature.ts';

export interface Statement {
  readonly signed: Signed;
  /** The key that the signature names. `isAuthentic` checks whether this is true. */
  readonly key: string;
  readonly cluster: string;
  /** Milliseconds since the epoch, on the signer's clock. */
  readonly time: number;
}

/** Reads a signed JSON object of this format without verifying it. Null: it is malformed. */
export function readStatement(
  value: unknown,
  format: string,
): readonly [Statement, Readonly<Record<string, unknown>>] | null {
  const { text, signature } = (value ?? {}) as Partial<Record<keyof Signed, unknown>>;
  if (typeof text !== 'string' || typeof signature !== 'string' || text.length + signature.length > 4_000) return null;
  const key = signingKey(signature);
  try {
    const fields: Readonly<Record<string, unknown>> = JSON.parse(text);
    const { cluster, time } = fields;
    if (key === undefined || fields.format !== format || typeof cluster !== 'string') return null;
    return isCount(time, Date.UTC(9999, 0)) ? [{ signed: { text, signature }, key, cluster, time }, fields] : null;
  } catch {
    return null;
  }
}

export function isCount(value: unknown, max: number = Number.MAX_SAFE_INTEGER): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max;
}
