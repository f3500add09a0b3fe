import { isObject, type Json } from '../../base/json.ts';

/** An entry of a schedule's `plots`, drawn on the Cluster page. */
export interface DeclaredPlot {
  readonly title: string;
  /** If set, the metrics are counters and the plot shows their rate per this period. If null, it shows raw values. */
  readonly per: PlotPeriod | null;
  /** A horizontal line. */
  readonly threshold: number | null;
  readonly lines: readonly DeclaredLine[];
}

export interface DeclaredLine {
  readonly title: string;
  readonly metric: string;
  /** Only series with these labels. */
  readonly labels: Readonly<Record<string, string>>;
}

export const plotPeriods = ['second', 'minute', 'hour'] as const;
export type PlotPeriod = (typeof plotPeriods)[number];

/** Each line asks every node for two sums, and a query has at most 100 rules. */
export const maxPlotLines = 40;

/** Parses a schedule's `plots`. Skips invalid entries and reports their location and error to `warn`. */
export function readPlots(value: Json | undefined, warn: (text: string) => void = () => {}): readonly DeclaredPlot[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) {
    warn(`plots: expected a list of plots, not ${shown(value)}`);
    return [];
  }
  let lines = 0;
  return value.flatMap((item: Json, index): readonly DeclaredPlot[] => {
    const plot = readPlot(item, `plots.${index}`, warn);
    if (plot === null) return [];
    lines += plot.lines.length;
    if (lines <= maxPlotLines) return [plot];
    warn(`plots.${index}: left out, because all plots together may have ${maxPlotLines} lines`);
    return [];
  });
}

type Warn = (text: string) => void;

function readPlot(value: Json, path: string, warn: Warn): DeclaredPlot | null {
  if (!isObject(value)) {
    warn(`${path}: expected {title, lines}, not ${shown(value)}`);
    return null;
  }
  warnOfUnknown(value, ['title', 'per', 'threshold', 'lines'], path, warn);
  const title = textAt(value.title, `${path}.title`, warn);
  const per = plotPeriods.find((each) => each === value.per) ?? null;
  if (per === null && isThere(value.per))
    warn(`${path}.per: expected "second", "minute" or "hour", not ${shown(value.per)}`);
  const threshold = typeof value.threshold === 'number' ? value.threshold : null;
  if (threshold === null && isThere(value.threshold))
    warn(`${path}.threshold: expected a number, not ${shown(value.threshold)}`);
  if (!Array.isArray(value.lines) || value.lines.length === 0) {
    warn(`${path}.lines: expected a list of {title, metric}, not ${shown(value.lines)}`);
    return null;
  }
  const lines = value.lines
    .map((line: Json, index) => readLine(line, `${path}.lines.${index}`, warn))
    .filter((line) => line !== null);
  return title === null || lines.length === 0 ? null : { title, per, threshold, lines };
}

function readLine(value: Json, path: string, warn: Warn): DeclaredLine | null {
  if (!isObject(value)) {
    warn(`${path}: expected {title, metric}, not ${shown(value)}`);
    return null;
  }
  warnOfUnknown(value, ['title', 'metric', 'labels'], path, warn);
  const metric = textAt(value.metric, `${path}.metric`, warn);
  const title = isThere(value.title) ? textAt(value.title, `${path}.title`, warn) : metric;
  const labels = isThere(value.labels) ? value.labels : {};
  if (!isObject(labels)) {
    warn(`${path}.labels: expected an object of texts, not ${shown(labels)}`);
    return null;
  }
  const texts = Object.entries(labels).map(([name, text]) => [name, textAt(text, `${path}.labels.${name}`, warn)]);
  if (title === null || metric === null || texts.some(([, text]) => text === null)) return null;
  return { title, metric, labels: Object.fromEntries(texts) as Readonly<Record<string, string>> };
}

function textAt(value: Json | undefined, path: string, warn: Warn): string | null {
  if (typeof value === 'string' && value !== '') return value;
  warn(`${path}: expected a text, not ${shown(value)}`);
  return null;
}

function warnOfUnknown(value: { readonly [key: string]: Json }, known: readonly string[], path: string, warn: Warn) {
  for (const key of Object.keys(value))
    if (!known.includes(key)) warn(`${path}.${key}: unknown; the fields are ${known.join(', ')}`);
}

function isThere(value: Json | undefined): value is Json {
  return value !== undefined && value !== null;
}

function shown(value: Json | undefined): string {
  if (!isThere(value)) return 'nothing';
  if (Array.isArray(value)) return value.length === 0 ? 'an empty list' : 'a list';
  return typeof value === 'object' ? 'an object' : JSON.stringify(value).slice(0, 60);
}
