export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
export type JsonObject = { readonly [key: string]: Json };

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Any other value gives an empty object. */
export function objectOf(value: Json | undefined): JsonObject {
  return isObject(value) ? value : {};
}

/** Creates a record without a prototype, so that `__proto__` in user data is an ordinary key. */
export function emptyRecord<T>(): Record<string, T> {
  return Object.create(null) as Record<string, T>;
}

/** Deeper than any value that we read. */
export const maxJsonNesting = 200;

/** Whether lists and objects nest in more than `max` levels. Never goes deeper than that itself. */
export function isDeeper(value: unknown, max: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (max === 0) return true;
  if (Array.isArray(value)) return value.some((item) => isDeeper(item, max - 1));
  for (const key in value) if (isDeeper((value as Readonly<Record<string, unknown>>)[key], max - 1)) return true;
  return false;
}

/**
 * Parses untrusted JSON and throws an Error if it is invalid or nested too deeply. Later code walks values recursively,
 * and V8 aborts the process if it compiles a regular expression with little stack left.
 */
export function parseJson(text: string, max = maxJsonNesting): Json {
  const value = JSON.parse(text) as Json;
  if (isDeeper(value, max)) throw new Error(`nested too deeply; expected at most ${max} levels`);
  return value;
}

/** For text that may be cut off or damaged, and that the caller can do without. Undefined: `parseJson` refuses it. */
export function tryParseJson(text: string): Json | undefined {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}
