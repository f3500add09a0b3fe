import type { CalendarName, ElementwiseName } from './ast.ts';

const degree = Math.PI / 180;

export const elementwise: Readonly<Record<ElementwiseName, (value: number) => number>> = {
  abs: Math.abs,
  ceil: Math.ceil,
  floor: Math.floor,
  sqrt: Math.sqrt,
  exp: Math.exp,
  sgn: Math.sign,
  ln: Math.log,
  log2: Math.log2,
  log10: Math.log10,
  deg: (value) => value / degree,
  rad: (value) => value * degree,
  sin: Math.sin,
  cos: Math.cos,
  tan: Math.tan,
  asin: Math.asin,
  acos: Math.acos,
  atan: Math.atan,
  sinh: Math.sinh,
  cosh: Math.cosh,
  tanh: Math.tanh,
  asinh: Math.asinh,
  acosh: Math.acosh,
  atanh: Math.atanh,
};

const dayMs = 24 * 3_600_000;

/** Parts of a time in UTC. */
const parts: Readonly<Record<CalendarName, (date: Date) => number>> = {
  year: (date) => date.getUTCFullYear(),
  month: (date) => date.getUTCMonth() + 1,
  hour: (date) => date.getUTCHours(),
  minute: (date) => date.getUTCMinutes(),
  day_of_month: (date) => date.getUTCDate(),
  day_of_week: (date) => date.getUTCDay(),
  day_of_year: (date) => Math.floor((date.getTime() - Date.UTC(date.getUTCFullYear(), 0)) / dayMs) + 1,
  days_in_month: (date) => new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate(),
};

export function partOfTime(name: CalendarName, seconds: number): number {
  const date = new Date(Math.floor(seconds) * 1000);
  return Number.isNaN(date.getTime()) ? Number.NaN : parts[name](date);
}

/** To the nearest multiple; halves go up. */
export function roundedTo(value: number, nearest: number): number {
  // Dividing by the inverse is exact for steps such as 0.1.
  const inverse = 1 / nearest;
  return Math.floor(value * inverse + 0.5) / inverse;
}
