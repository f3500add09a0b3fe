// Reads Prometheus' text format 0.0.4 ("Exposition formats" in its manual), and the samples of OpenMetrics.

export interface Sample {
  /** The name and the labels as they were written. */
  readonly series: string;
  readonly name: string;
  readonly isCounter: boolean;
  readonly value: number;
}

const label = String.raw`[ \t]*([a-zA-Z_]\w*)[ \t]*=[ \t]*"((?:[^"\\]|\\.)*)"[ \t]*`;
const namePattern = /^[a-zA-Z_:][\w:]*/;
const labelPattern = new RegExp(`${label}(?:,|(?=}))`, 'y');
const typePattern = /^#[ \t]+TYPE[ \t]+(\S+)[ \t]+(\S+)/;
/** A time stamp or an exemplar may follow. */
const valuePattern =
  /^[ \t]*([+-]?(?:(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?|inf(?:inity)?|nan))(?:[ \t]+[-+.\de]+)?(?:[ \t]+#.*)?$/i;
/** Bounds the work of the patterns. */
const maxLineLength = 16_384;

/** Returns the number of the first invalid line if there is one. Values are of the present, so time stamps are ignored. */
export function parseSamples(text: string): readonly Sample[] | { readonly badLine: number } {
  const types = new Map<string, string>();
  const samples: Sample[] = [];
  for (const [index, written] of text.split('\n').entries()) {
    const line = written.trim();
    const [, family, type] = typePattern.exec(line) ?? [];
    if (family !== undefined) types.set(family, type ?? '');
    if (line === '' || line.startsWith('#')) continue;
    const name = line.length > maxLineLength ? undefined : namePattern.exec(line)?.[0];
    const end = name === undefined ? null : readLabels(line, name.length, null);
    const value = end === null || end === line.length ? undefined : valuePattern.exec(line.slice(end))?.[1];
    if (name === undefined || end === null || value === undefined) return { badLine: index + 1 };
    const number = Number(value.replace(/inf.*/i, 'Infinity'));
    samples.push({ series: line.slice(0, end), name, isCounter: isCounter(name, types), value: number });
  }
  return samples;
}

export function labelsOf({ series, name }: Sample): readonly (readonly [label: string, value: string])[] {
  const labels: [string, string][] = [];
  readLabels(series, name.length, labels);
  return labels.map(([each, value]) => [each, value.replace(/\\([\\"n])/g, (_, sign) => (sign === 'n' ? '\n' : sign))]);
}

/** Returns the position after the labels, or null if they are invalid. */
function readLabels(line: string, from: number, into: [string, string][] | null): number | null {
  let at = afterBlanks(line, from);
  if (line[at] !== '{') return at > from ? from : null;
  for (at += 1; line[afterBlanks(line, at)] !== '}'; at = labelPattern.lastIndex) {
    labelPattern.lastIndex = at;
    const found = labelPattern.exec(line);
    if (found === null) return null;
    into?.push([found[1] ?? '', found[2] ?? '']);
  }
  return afterBlanks(line, at) + 1;
}

function afterBlanks(line: string, from: number): number {
  let at = from;
  while (line[at] === ' ' || line[at] === '\t') at += 1;
  return at;
}

function isCounter(name: string, types: ReadonlyMap<string, string>): boolean {
  const type = types.get(name);
  if (type === 'counter' || type === 'gauge') return type === 'counter';
  const [, family = ''] = /^(.+)_(?:sum|count|bucket)$/.exec(name) ?? [];
  return name.endsWith('_total') || ['histogram', 'summary'].includes(types.get(family) ?? '');
}
