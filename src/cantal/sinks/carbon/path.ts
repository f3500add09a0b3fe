import { createHash } from 'node:crypto';

/**
 * Makes a part of a metric's path valid for carbon's plaintext protocol and for whisper's file names. Blanks, slashes,
 * control characters and pattern characters of Graphite become `_`. Dots remain and separate levels. A part with other
 * letters than those of ASCII gets a suffix, because names of the same length would become equal otherwise.
 */
export function cleaned(part: string): string {
  if (/^[\w:-]+(\.[\w:-]+)*$/.test(part)) return part;
  const plain = part.replace(/[^\w.:@#%+=~-]/gu, '_').replace(/\.{2,}/g, '.');
  const named = plain.replace(/^\.+|\.+$/g, '') || '_';
  return /[^\p{ASCII}]/u.test(part) && /\p{L}/u.test(part.replace(/\p{ASCII}/gu, ''))
    ? `${named}_${shortHash(part)}`
    : named;
}

function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 6);
}

/** A single level without dots. */
export function level(part: string): string {
  return cleaned(part).replaceAll('.', '_');
}

/** A line of the plaintext protocol; null if carbon does not accept the value. */
export function line(path: string, value: number, seconds: number): string | null {
  return Number.isFinite(value) ? `${path} ${value} ${seconds}\n` : null;
}
