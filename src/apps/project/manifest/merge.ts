import { isObject } from '../../../base/json.ts';

/** These values are replaced as a whole, because their parts make sense only together. */
function isWhole(value: object): boolean {
  return (
    Array.isArray(value) ||
    'kind' in value ||
    ('run' in value && 'every' in value) ||
    ('path' in value && 'status' in value) ||
    ('min' in value && 'max' in value) ||
    'context' in value
  );
}

/** Lays the values of some keys of a manifest over others. */
export function merged(lower: unknown, upper: unknown): unknown {
  if (upper == null || lower == null) return upper ?? lower;
  if (lower instanceof Map && upper instanceof Map)
    return new Map([...lower, ...[...upper].map(([key, value]) => [key, merged(lower.get(key), value)] as const)]);
  if (!isObject(lower) || !isObject(upper) || isWhole(upper)) return upper;
  return {
    ...lower,
    ...Object.fromEntries(Object.entries(upper).map(([key, value]) => [key, merged(lower[key], value)])),
  };
}
