import { median } from '../test/support/median.ts';

/** One result of `npm run bench`. A comparable program is measured in the same run with the same work. */
export interface BenchRow {
  readonly bench: string;
  readonly figure: string;
  /** Null if it could not be measured. */
  readonly value: number | null;
  readonly unit: string;
  readonly peer: string | null;
  readonly peerValue: number | null;
  /** value / peerValue. */
  readonly ratio: number | null;
  /** Description for users. */
  readonly aim: string | null;
  /** Computed from the results; null if there is no aim, or if a value for it is missing. */
  readonly met: boolean | null;
  /** Why the value, or that of the peer, could not be measured. */
  readonly failure: string | null;
  /** Other programs used the processors just before or after the benchmark. */
  readonly busy?: boolean;
}

export interface OwnFigure {
  readonly bench: string;
  readonly figure: string;
  readonly value: number;
  readonly unit: string;
}

/** The limits for a result: a multiple of the comparable program's value, an absolute value, or both. */
export interface Aim {
  readonly maxRatio?: number;
  readonly minRatio?: number;
  readonly maxValue?: number;
}

export function benchRow(
  row: OwnFigure & { readonly peer?: string; readonly peerValue?: number; readonly failure?: string },
  aim?: Aim,
): BenchRow {
  const ratio = row.peerValue === undefined ? null : row.value / row.peerValue;
  return {
    bench: row.bench,
    figure: row.figure,
    value: row.value,
    unit: row.unit,
    peer: row.peer ?? null,
    peerValue: row.peerValue ?? null,
    ratio,
    aim: aim ? wordAim(aim, row.unit) : null,
    met: aim ? meets(aim, row.value, ratio) : null,
    failure: row.failure ?? null,
  };
}

/** Stands for the rows of a benchmark, or of a part of it, that could not be measured. */
export function failedRow(bench: string, figure: string, failure: string): BenchRow {
  const nothing = { value: null, peer: null, peerValue: null, ratio: null, aim: null, met: null };
  return { bench, figure, unit: '', ...nothing, failure };
}

/** A row as a line of text. */
export function lineOf(row: BenchRow): string {
  const { value, unit, peer, peerValue, failure } = row;
  if (value === null) return `${row.bench}: ${row.figure}: NOT measured: ${failure}`;
  const own = `${row.bench}: ${row.figure}: ${numberText(value)} ${unit}`;
  const other =
    failure === null ? (peerValue === null ? '' : `${numberText(peerValue)} ${unit}`) : `NOT measured: ${failure}`;
  const ratio = row.ratio === null ? '' : `  | ${row.ratio.toFixed(2)} ×`;
  const aim = row.met === null ? '' : `  | aim ${row.aim}: ${row.met ? 'met' : 'NOT met'}`;
  const busy = row.busy ? '  | busy machine' : '';
  return own + (peer === null || other === '' ? '' : `  | ${peer}: ${other}`) + ratio + aim + busy;
}

export function numberText(value: number): string {
  return value >= 100 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(3);
}

function wordAim(aim: Aim, unit: string): string {
  const parts: string[] = [];
  if (aim.maxRatio !== undefined) parts.push(`≤ ${aim.maxRatio} × peer`);
  if (aim.minRatio !== undefined) parts.push(`≥ ${aim.minRatio} × peer`);
  if (aim.maxValue !== undefined) parts.push(`≤ ${aim.maxValue} ${unit}`);
  return parts.join(', ');
}

function meets({ maxRatio, minRatio, maxValue }: Aim, value: number, ratio: number | null): boolean | null {
  if (maxValue !== undefined && value > maxValue) return false;
  if (maxRatio === undefined && minRatio === undefined) return true;
  return ratio === null ? null : ratio <= (maxRatio ?? ratio) && ratio >= (minRatio ?? ratio);
}

export { median };
