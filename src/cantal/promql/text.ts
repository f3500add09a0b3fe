import { isUtf8 } from 'node:buffer';

/** Parses literals of PromQL. Each function returns null if the text is invalid. */

const units: readonly (readonly [unit: string, ms: number])[] = [
  ['y', 365 * 24 * 3_600_000],
  ['w', 7 * 24 * 3_600_000],
  ['d', 24 * 3_600_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1000],
  ['ms', 1],
];
const durationShape = new RegExp(`^${units.map(([unit]) => `(?:(\\d+)${unit})?`).join('')}$`);

/** "1h30m", or a number of seconds. Returns milliseconds. */
export function durationOf(text: string): number | null {
  const found = durationShape.exec(text);
  if (found !== null && text !== '') {
    return units.reduce((sum, [, ms], index) => sum + ms * Number(found[index + 1] ?? 0), 0);
  }
  const seconds = numberOf(text);
  return seconds === null ? null : seconds * 1000;
}

/** A number as in Go: decimal or hexadecimal, with exponent, Inf or NaN, and an optional sign. */
export function numberOf(text: string): number | null {
  const sign = text.startsWith('-') ? -1 : 1;
  const plain = text.replace(/^[+-]\s*/, '').toLowerCase();
  if (plain === 'inf') return sign * Number.POSITIVE_INFINITY;
  if (plain === 'nan') return Number.NaN;
  if (/^0x[0-9a-f]+$/.test(plain) || /^(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/.test(plain)) return sign * Number(plain);
  return null;
}

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
  "'": "'",
};

const escapeShape = /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-7]{3})|([\s\S])|$)/g;

/** A text in one of three kinds of quotes. Text in backticks has no escapes. `\x` and octal numbers are bytes of UTF-8. */
export function stringOf(text: string): string | null {
  const quote = text[0];
  if (text.length < 2 || quote === undefined || text.at(-1) !== quote) return null;
  const inner = text.slice(1, -1);
  if (quote === '`' || !inner.includes('\\')) return inner;
  const bytes: Buffer[] = [];
  let end = 0;
  for (const found of inner.matchAll(escapeShape)) {
    const [all, byte, short, long, octal, one] = found;
    const code = Number.parseInt(short ?? long ?? '', 16);
    if (code > 0x10_ffff) return null;
    const plain = Number.isNaN(code) ? escapes[one ?? ''] : String.fromCodePoint(code);
    const value = Number.parseInt(byte ?? octal ?? '', byte === undefined ? 8 : 16);
    if (plain === undefined && !(value <= 0xff)) return null;
    bytes.push(Buffer.from(inner.slice(end, found.index)), plain === undefined ? Buffer.of(value) : Buffer.from(plain));
    end = found.index + all.length;
  }
  const whole = Buffer.concat([...bytes, Buffer.from(inner.slice(end))]);
  return isUtf8(whole) ? whole.toString() : null;
}
