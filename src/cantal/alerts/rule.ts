import type { Advice } from '../../base/advice.ts';
import { formatBytes } from '../../base/quantities.ts';
import type { Severity } from '../../base/severity.ts';
import type { Labels } from '../query/dataset.ts';
import { ownLabel } from '../query/label-index.ts';

/** A series that fulfils the expression of a rule. */
export interface Match {
  readonly labels: Labels;
  readonly value: number;
}

export interface AlertRule {
  readonly name: string;
  /** PromQL. Each series of the result is one alert. The rules for the requests of apps have a comment instead. */
  readonly expr: string;
  /** How long a series must be in the result before the alert fires. */
  readonly forMs: number;
  readonly severity: Severity;
  readonly message: string;
  readonly advice: string;
  /** Null: built in. */
  readonly file: string | null;
}

export interface BuiltInRule extends Omit<AlertRule, 'file' | 'advice'> {
  readonly advice: Advice;
}

const placeholder = /\{\{([^{}]*)\}\}/g;
/** The names are those of Prometheus' templates. */
const valueFormats = new Map<string, (value: number) => string>([
  ['$value', rounded],
  ['$value|humanize', (value) => value.toLocaleString('en', { notation: 'compact' })],
  ['$value|humanize1024', formatBytes],
  ['$value|humanizePercentage', (value) => `${rounded(100 * value)} %`],
]);

function rounded(value: number): string {
  return String(Math.abs(value) >= 100 ? Math.round(value) : Number(value.toPrecision(3)));
}

function replacementOf(written: string, { labels, value }: Match): string | undefined {
  const name = written.replace(/\s/g, '');
  const label = /^\$labels\.(\w+)$/.exec(name)?.[1];
  return label === undefined ? valueFormats.get(name)?.(value) : (ownLabel(labels, label) ?? '');
}

/** Replaces the placeholders of a message or an advice. */
export function expand(template: string, match: Match): string {
  return template.replace(placeholder, (whole, inner: string) => replacementOf(inner, match) ?? whole);
}

/** Null: all placeholders are known. */
export function templateProblem(template: string): string | null {
  const [unknown] = expand(template, { labels: {}, value: 0 }).match(placeholder) ?? [];
  if (unknown === undefined) return null;
  return `${unknown}: unknown placeholder; expected one of $labels.NAME, ${[...valueFormats.keys()].join(', ')}`;
}
