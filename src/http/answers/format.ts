import { encode, Token, Type } from 'cborg';
import type { HttpReply } from '../route.ts';
import type { Format } from './format-name.ts';
import { gron } from './gron.ts';

export const contentTypeOf: Readonly<Record<Format, string>> = {
  json: 'application/json',
  pretty: 'application/json',
  cbor: 'application/cbor',
  gron: 'text/plain; charset=utf-8',
};

const formats: readonly Format[] = ['json', 'pretty', 'cbor', 'gron'];

export interface Suffixed {
  readonly path: string;
  /** Null: the path has an unknown suffix. */
  readonly format: Format | null;
}

/** "/status.cbor" is "/status" in CBOR. Returns null if the last segment has no suffix. */
export function splitSuffix(path: string): Suffixed | null {
  const found = /^(.*[^/])\.([A-Za-z0-9]+)$/.exec(path);
  if (found === null) return null;
  const [, bare = '', suffix = ''] = found;
  return { path: bare, format: formats.find((format) => format === suffix) ?? null };
}

/**
 * The format that the Accept header prefers (RFC 9110, section 12.5.1): JSON or CBOR, and JSON if both are equal; null
 * if it accepts neither. `.pretty` and `.gron` are available only by their suffixes.
 */
export function formatAccepted(accept: string): 'json' | 'cbor' | null {
  if (accept.trim() === '') return 'json';
  const json = qualityOf(accept, 'application/json');
  const cbor = qualityOf(accept, 'application/cbor');
  if (json === 0 && cbor === 0) return null;
  return cbor > json ? 'cbor' : 'json';
}

/** The quality of the most specific range that matches the type; 0: not accepted. */
function qualityOf(accept: string, type: string): number {
  const [main] = type.split('/');
  const specific = [type, `${main}/*`, '*/*'];
  let best = { rank: specific.length, quality: 0 };
  for (const item of accept.split(',')) {
    const [range = '', ...parameters] = item.split(';').map((part) => part.trim().toLowerCase());
    const rank = specific.indexOf(range);
    if (rank < 0 || rank >= best.rank) continue;
    const q = parameters.find((parameter) => parameter.startsWith('q='));
    const quality = q === undefined ? 1 : Number(q.slice(2));
    best = { rank, quality: quality >= 0 && quality <= 1 ? quality : 0 };
  }
  return best.quality;
}

/** Serialises a reply of plain data. */
export function written(reply: Extract<HttpReply, { readonly json: unknown }>, format: Format): Buffer | string {
  if (reply.bytes !== undefined) return reply.bytes;
  switch (format) {
    case 'json':
      return JSON.stringify(reply.json) ?? 'null';
    case 'pretty':
      return `${JSON.stringify(plain(reply.json), null, 2) ?? 'null'}\n`;
    case 'gron':
      return gron(plain(reply.json));
    case 'cbor':
      return toCbor(reply.cbor === undefined ? plain(reply.json) : reply.cbor());
    default:
      return format satisfies never;
  }
}

/** The value after a round trip through JSON, which removes undefined and converts special objects. */
function plain(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value) ?? 'null');
}

/**
 * Encodes plain data, bigints and bytes as CBOR (RFC 8949). Maps keep their order. A Float64Array becomes a list of
 * floats, even if they are integers; NaN becomes null.
 */
export function toCbor(value: unknown): Buffer {
  return Buffer.from(
    encode(value, {
      mapSorter: undefined as never,
      typeEncoders: {
        Float64Array: (floats: Float64Array) => [
          new Token(Type.array, floats.length),
          ...Array.from(floats, (float) =>
            Number.isNaN(float) ? new Token(Type.null, null) : new Token(Type.float, float),
          ),
        ],
      },
    }),
  );
}
