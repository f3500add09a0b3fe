// Tests for the shape of values that another process has sent.

export type Check = (value: unknown) => boolean;

const maxEntries = 1000;

export const text =
  (pattern: RegExp): Check =>
  (value) =>
    typeof value === 'string' && pattern.test(value);
export const whole =
  (min: number, max = Number.MAX_SAFE_INTEGER): Check =>
  (value) =>
    Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;
export const oneOf =
  (...values: readonly unknown[]): Check =>
  (value) =>
    values.includes(value);
export const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
export const nullable =
  (check: Check): Check =>
  (value) =>
    value === null || check(value);
export const list =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.length <= maxEntries && value.every(check);
/** Further fields are allowed. */
export const fields =
  (checks: Readonly<Record<string, Check>>): Check =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(checks).every(([key, check]) => check((value as Readonly<Record<string, unknown>>)[key]));
export const table =
  (keys: RegExp, check: Check): Check =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    Object.keys(value).length <= maxEntries &&
    Object.entries(value).every(([key, each]) => keys.test(key) && check(each));
export const flag = optional(oneOf(true));

/** Returns only the fields that have a check. Throws an Error that names the first wrong one. */
export function checked<T>(given: Readonly<Record<string, unknown>>, checks: Readonly<Record<keyof T, Check>>): T {
  const entries = Object.entries<Check>(checks).flatMap(([key, check]) => {
    if (!check(given[key])) throw new Error(`the field "${key}" is missing or invalid`);
    return given[key] === undefined ? [] : [[key, given[key]]];
  });
  return Object.fromEntries(entries) as T;
}
