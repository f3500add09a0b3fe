import { createHash } from 'node:crypto';
import type { Json, JsonObject } from './json.ts';

/**
 * RFC 8785: keys sorted by UTF-16 code units, numbers and strings as ECMAScript writes them, no white space. Throws a
 * RangeError for a non-finite number or a string with a lone surrogate.
 */
export function canonicalJson(value: Json): string {
  if (inOrder(value)) {
    // Well-formed JSON.stringify uses such an escape only for lone surrogates.
    const text = JSON.stringify(value);
    if (text.includes('\\ud')) checkStrings(value);
    return text;
  }
  if (Array.isArray(value)) return `[${value.map((item: Json) => canonicalJson(item)).join(',')}]`;
  const object = value as JsonObject;
  const members = Object.keys(object)
    .sort()
    .map((key) => `${canonicalJson(key)}:${canonicalJson(object[key] ?? null)}`);
  return `{${members.join(',')}}`;
}

/**
 * True if JSON.stringify already produces the canonical form. This holds for values parsed from canonical text, unless
 * they have integer keys such as "10".
 */
function inOrder(value: Json): boolean {
  switch (typeof value) {
    case 'boolean':
    case 'string':
      return true;
    case 'number':
      if (!Number.isFinite(value)) throw new RangeError('number is not finite');
      return true;
    case 'object': {
      if (value === null) return true;
      if (Array.isArray(value)) {
        for (const item of value) if (item === undefined || !inOrder(item)) return false;
        return true;
      }
      let before = '';
      for (const key in value) {
        const item = (value as JsonObject)[key];
        if (key < before || item === undefined || !inOrder(item)) return false;
        before = key;
      }
      return true;
    }
    default:
      throw new RangeError(`${typeof value} is not JSON`);
  }
}

function checkStrings(value: Json): void {
  if (typeof value === 'string') {
    if (/\p{Surrogate}/u.test(value)) throw new RangeError('string with half a surrogate pair');
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, item] of Object.entries(value)) {
      checkStrings(key);
      checkStrings(item as Json);
    }
  }
}

/** SHA-256, 64 hex digits, of the canonical form. */
export function hashJson(value: Json): string {
  return hashText(canonicalJson(value));
}

export function hashText(text: string | Uint8Array): string {
  return createHash('sha256').update(text).digest('hex');
}
