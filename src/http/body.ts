import { decode } from 'cborg';
import { parseJson } from '../base/json.ts';
import type { Response } from './backends/backend.ts';

export type Body =
  | { readonly kind: 'whole'; readonly bytes: Buffer }
  | { readonly kind: 'tooLarge' }
  | { readonly kind: 'tooSlow' }
  | { readonly kind: 'gone' };

export interface BodyLimits {
  readonly bytes: number;
  readonly ms: number;
}

/**
 * How long the unwanted rest of a body is read. Closing a connection with unread data resets it, and the client may
 * then lose the answer with the reason.
 */
export const swallowMs = 1_000;

const emptyBody: Body = { kind: 'whole', bytes: Buffer.alloc(0) };

/** Collects the body of a request. Must be called before the handler returns. `gone`: the client has disconnected. */
export function readBody(res: Response, limits: BodyLimits, onGone: (listener: () => void) => void): Promise<Body> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let size = 0;
    let timer: NodeJS.Timeout | null = null;
    let swallowing = false;
    const done = (body: Body) => {
      if (timer !== null) clearTimeout(timer);
      chunks.length = 0;
      resolve(body);
    };
    onGone(() => done({ kind: 'gone' }));
    res.onData((chunk, isLast) => {
      size += chunk.byteLength;
      if (size === 0 && isLast) return done(emptyBody);
      if (size > limits.bytes) {
        if (isLast) return done({ kind: 'tooLarge' });
        if (swallowing) return;
        swallowing = true;
        chunks.length = 0;
        if (timer !== null) clearTimeout(timer);
        timer = setTimeout(() => done({ kind: 'tooLarge' }), swallowMs);
        return;
      }
      // The library reuses its buffer after this returns.
      chunks.push(Buffer.from(new Uint8Array(chunk)));
      if (isLast) return done({ kind: 'whole', bytes: Buffer.concat(chunks) });
      timer ??= setTimeout(() => done({ kind: 'tooSlow' }), limits.ms);
    });
  });
}

export type Parsed =
  | { readonly kind: 'value'; readonly value: unknown }
  /** Form parameters, for routes that accept them. */
  | { readonly kind: 'form'; readonly fields: URLSearchParams }
  | { readonly kind: 'refused'; readonly status: 400 | 415; readonly error: string };

function typeOf(contentType: string): string {
  return contentType.split(';', 1)[0]?.trim().toLowerCase() ?? '';
}

export function isCbor(contentType: string): boolean {
  return typeOf(contentType) === 'application/cbor';
}

/**
 * An empty body is valid and gives undefined. Any other body must be JSON or CBOR (or a form if accepted) and have the
 * matching content type.
 */
export function parseBody(bytes: Buffer, contentType: string, takesForm: boolean): Parsed {
  if (bytes.length === 0) return { kind: 'value', value: undefined };
  const type = typeOf(contentType);
  if (type === 'application/json') return parsed('JSON', () => parseJson(utf8(bytes)));
  if (type === 'application/cbor') return parsed('CBOR', () => fromCbor(bytes));
  if (takesForm && type === 'application/x-www-form-urlencoded') {
    return { kind: 'form', fields: new URLSearchParams(bytes.toString()) };
  }
  const form = takesForm ? ', application/x-www-form-urlencoded' : '';
  return { kind: 'refused', status: 415, error: `the body must be application/json or application/cbor${form}` };
}

function parsed(what: string, parse: () => unknown): Parsed {
  try {
    return { kind: 'value', value: parse() };
  } catch (error) {
    return { kind: 'refused', status: 400, error: `the body is not ${what}: ${reasonOf(error as Error)}` };
  }
}

/** V8's message may quote the body, whose secrets must reach neither the answer nor the audit log. */
function reasonOf(error: Error): string {
  if (!(error instanceof SyntaxError)) return error.message;
  const place = /JSON( at position \d+ \(line \d+ column \d+\))$/.exec(error.message)?.[1] ?? '';
  return `a syntax error${place}`;
}

function utf8(bytes: Buffer): string {
  return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
}

/**
 * Converts CBOR to the equivalent JSON value. Throws for data that JSON does not have: bytes, tags, and keys that are
 * not text.
 */
export function fromCbor(bytes: Uint8Array): unknown {
  return asJson(decoded(bytes), 0);
}

function decoded(bytes: Uint8Array): unknown {
  try {
    return decode(bytes, { useMaps: true, rejectDuplicateMapKeys: true, allowUndefined: false });
  } catch {
    // The library's message may quote the data.
    throw new Error('it is malformed, or has a tag, a repeated key or undefined');
  }
}

/** More levels than any valid body has, and far fewer than the stack allows. */
const deepest = 200;

function asJson(value: unknown, depth: number): unknown {
  if (depth > deepest) throw new Error(`nested more than ${deepest} deep`);
  if (Array.isArray(value)) return value.map((each) => asJson(each, depth + 1));
  if (value instanceof Map) {
    const entries = [...value].map(([key, each]) => {
      if (typeof key !== 'string') throw new Error('a key of a map is no text');
      return [key, asJson(each, depth + 1)] as const;
    });
    return Object.fromEntries(entries);
  }
  if (value instanceof Uint8Array) throw new Error('bytes are not expected here');
  return typeof value === 'bigint' ? String(value) : value;
}
