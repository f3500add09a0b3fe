// Compose reads YAML with Go's parser, which keeps some rules of YAML 1.1: octal numbers, underscores and dates.
import type { Scalar } from './tree.ts';

type Content = Pick<Scalar, 'value' | 'printed'>;

const integer = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|0[0-7]*|[1-9]\d*)$/i;
const float = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i;
const timestamp = /^(\d{4})-(\d\d?)-(\d\d?)(?:([Tt]| +)(\d\d?):(\d\d?):(\d\d?)(\.\d+)?(Z|[-+]\d\d:\d\d)?)?$/;

/** Returns the value of a scalar without quotes or a tag. */
export function plainScalar(source: string): Content {
  if (/^(?:|~|null|Null|NULL)$/.test(source)) return { value: null };
  if (/^(?:true|True|TRUE)$/.test(source)) return { value: true };
  if (/^(?:false|False|FALSE)$/.test(source)) return { value: false };
  return (/^[-+.\d]/.test(source) ? (date(source) ?? number(source.replaceAll('_', ''))) : null) ?? { value: source };
}

function number(source: string): Content | null {
  if (source === '-0') return { value: 0, printed: source };
  const [, sign, digits] = integer.exec(source) ?? [];
  if (digits !== undefined) {
    const exact = BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
    if (exact >= -(2n ** 63n) && exact < 2n ** 64n) return { value: Number(exact), printed: String(exact) };
  }
  const value = Number(source);
  return float.test(source) && Number.isFinite(value) ? { value, printed: floatText(value) } : null;
}

/** Go's `%v`. */
function floatText(value: number): string {
  if (Object.is(value, -0)) return '-0';
  const text = value.toExponential();
  const exponent = Number(text.slice(text.indexOf('e') + 1));
  return exponent < -4 || exponent >= 6 ? text.replace(/(?<=e[-+])\d$/, '0$&') : String(value);
}

function date(source: string): Content | null {
  const [, year, month, day, separator, hour, minute, second, fraction = '', zone] = timestamp.exec(source) ?? [];
  if (year === undefined || /t/i.test(separator ?? '') !== (zone !== undefined)) return null;
  const two = (digits = '0'): string => digits.padStart(2, '0');
  const [calendar, clock] = [`${year}-${two(month)}-${two(day)}`, `${two(hour)}:${two(minute)}:${two(second)}`];
  if (!new Date(`${calendar}T${clock}Z`).toJSON()?.startsWith(calendar)) return null;
  const time = clock + fraction.slice(0, 10).replace(/\.?0*$/, '');
  const offset = zone === undefined || /^(?:Z|.00:00)$/.test(zone) ? null : zone.replace(':', '');
  return {
    value: `${calendar}T${time}${offset === null ? 'Z' : zone}`,
    printed: `${calendar} ${time} ${offset ?? '+0000'} ${offset ?? 'UTC'}`,
  };
}
