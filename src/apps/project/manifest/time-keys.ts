// The keys `timezone` of a job and `prepare-within`.
import { checked, text } from '../../../config/schema.ts';
import { closest } from '../../../config/suggest.ts';
import { key } from './declaration.ts';
import { duration, durationText } from './values.ts';

/** Node.js also accepts offsets, and abbreviations with a surprising meaning: BST is Bangladesh. */
const namePattern = /^(?:[A-Za-z]+(?:\/[\w+-]+){1,2}|UTC|GMT|[CEMW]ET|[A-Z][a-z]{3,}|[CEMP]ST\d[CEMP]DT)$/;

function isKnown(timeZone: string): boolean {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone !== undefined;
  } catch {
    return false;
  }
}

function checkZone(value: string): { readonly value: string } | { readonly problem: string } {
  if (namePattern.test(value) && isKnown(value)) return { value };
  const all = ['UTC', ...Intl.supportedValuesOf('timeZone')];
  const cityOf = (name: string): string => name.replace(/.*\//, '').replaceAll(' ', '_').toLowerCase();
  const city = value.length > 4 || /^utc$/i.test(value) ? closest(cityOf(value), all.map(cityOf)) : null;
  const similar = all.find((name) => cityOf(name) === city) ?? (value.includes('/') ? closest(value, all) : null);
  const advice = similar === null ? 'expected an IANA name such as Europe/Berlin' : `did you mean ${similar}?`;
  return { problem: `unknown time zone ${JSON.stringify(value)}; ${advice}` };
}

export const timezoneKey = key({
  type: checked(text, checkZone),
  default: 'UTC',
  description: 'The [time zone](deploy.md#time-zones) of `at`, as an IANA name. It does not set `TZ` for the program.',
  example: 'Europe/Berlin',
});

export const prepareWithinKey = key({
  type: duration('1s'),
  default: 600_000,
  description: 'The time in which `prepare` must end, at most `1h`.',
  example: '30min',
  show: durationText,
});
