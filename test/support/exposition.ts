import { type Format, helpOf } from '../../src/cantal/openmetrics/exposition.ts';
import { nameAll, sampleName } from '../../src/cantal/openmetrics/named.ts';
import type { MetricTip } from '../../src/cantal/shell.ts';

/**
 * Writes the same text as native/scanner/export/exposition.cc, with the names that PromQL and remote write use. Both
 * must agree.
 */

interface FamilyLines {
  readonly type: 'counter' | 'gauge';
  /** The alphabetically first name among the metrics of this family. */
  original: string;
  /** `{labels}` → value; the map prevents duplicate samples. */
  readonly samples: Map<string, string>;
}

/**
 * Writes the format that Prometheus scrapes: families sorted by name, no time stamps (a scrape is "now"), and counters
 * with the suffix `_total`. The value of a state is the time at which it was entered, in seconds.
 */
export function exposition(metrics: readonly MetricTip[], format: Format): string {
  const families = new Map<string, FamilyLines>();
  for (const { of, family, original, type, pairs } of nameAll(metrics.flatMap(numbered))) {
    const known = families.get(family);
    const lines = known ?? { type, original, samples: new Map() };
    if (known === undefined) families.set(family, lines);
    else if (original < known.original) known.original = original;
    lines.samples.set(labelText(pairs), of.number);
  }
  const text = [...families]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([family, { type, original, samples }]) => {
      const sample = sampleName(family, type);
      const head = format === 'openmetrics' ? family : sample;
      let lines = '';
      for (const [labels, number] of samples) lines += `${sample}${labels} ${number}\n`;
      return `# HELP ${head} ${helpText(helpOf(original, type), format)}\n# TYPE ${head} ${type}\n${lines}`;
    })
    .join('');
  return format === 'openmetrics' ? `${text}# EOF\n` : text;
}

interface Numbered {
  readonly labels: MetricTip['labels'];
  readonly kind: MetricTip['value'][0];
  readonly number: string;
}

/** Missing values have no sample. */
function numbered({ labels, value }: MetricTip): readonly Numbered[] {
  const [kind, content] = value;
  if (kind === 'State') return [{ labels, kind, number: String(content[0] / 1000) }];
  return content === null ? [] : [{ labels, kind, number: numberText(content) }];
}

/** A series keeps its list of labels, so the text is created once. */
const labelTexts = new WeakMap<object, string>();

function labelText(pairs: readonly (readonly [label: string, value: string])[]): string {
  const known = labelTexts.get(pairs);
  if (known !== undefined) return known;
  const text = pairs.length === 0 ? '' : `{${pairs.map(([label, value]) => `${label}="${escaped(value)}"`).join(',')}}`;
  labelTexts.set(pairs, text);
  return text;
}

function numberText(value: number | string): string {
  if (value === 'Infinity') return '+Inf';
  return value === '-Infinity' ? '-Inf' : String(value);
}

/** Escapes backslashes, quotes and line feeds in the value of a label. */
function escaped(text: string): string {
  return text.replace(/[\\"\n]/g, (found) => (found === '\n' ? '\\n' : `\\${found}`));
}

/** The older format does not escape quotes in help texts and refuses escaped ones. */
function helpText(text: string, format: Format): string {
  if (format === 'openmetrics') return escaped(text);
  return text.replace(/[\\\n]/g, (found) => (found === '\n' ? '\\n' : '\\\\'));
}
